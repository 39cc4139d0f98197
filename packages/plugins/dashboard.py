"""A page with the readings of the house, by machine and plugin. It needs no script."""

import json
from html import escape
from itertools import groupby
from typing import Any

WORLD = "dashboard-plugin"

STYLE = """
:root { color-scheme: light dark; font: 16px/1.4 system-ui, sans-serif }
body { margin: 1rem; max-width: 60rem }
h2 { font-size: 1rem; margin: 1.5rem 0 .5rem }
dl { display: grid; grid-template-columns: repeat(auto-fill, minmax(11rem, 1fr)); gap: .75rem }
dl, dd { margin: 0 }
dl > div { border: 1px solid #8886; border-radius: .5rem; padding: .75rem }
dt, small { opacity: .75; overflow-wrap: anywhere }
dd { font-size: 1.75rem; font-variant-numeric: tabular-nums; overflow-wrap: anywhere }
dd small { display: block; font-size: .875rem }
"""


def render(text: str) -> str:
    """The page. ``text`` is JSON, as ``docs/guides/sensors/writing-plugins.md`` says."""
    house = json.loads(text)
    groups = groupby(house["readings"], lambda one: (one["node"], one["plugin"]))
    sections = "".join(section(*names, list(readings)) for names, readings in groups)
    return (
        '<!doctype html><html lang="en"><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width"><title>Readings</title>'
        f"<style>{STYLE}</style><h1>Readings</h1>{sections or '<p>There are no readings yet.</p>'}"
    )


def section(node: str, plugin: str, readings: list[dict[str, Any]]) -> str:
    """What one plugin measured."""
    return f"<h2>{escape(node)} · {escape(plugin)}</h2><dl>{''.join(map(card, readings))}</dl>"


def card(reading: dict[str, Any]) -> str:
    """One reading, and what is odd about it."""
    value = reading["value"]
    shown = "–" if value is None else f"{number(value)} {escape(reading['unit'])}"
    notes = [
        reading.get("reason"),
        "silent" if reading.get("stale") else None,
        "simulated" if reading.get("simulated") else None,
    ]
    note = escape(", ".join(note for note in notes if note))
    return f"<div><dt>{escape(reading['name'])}</dt><dd>{shown}<small>{note}</small></dd></div>"


def number(value: float) -> str:
    """As people read it: 21.4, 1,013, 0."""
    return f"{value:,.0f}" if value == int(value) or abs(value) >= 1_000 else f"{value:,.1f}"
