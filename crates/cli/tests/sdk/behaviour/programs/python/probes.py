"""The things that programmers do. Each kind of program has a file that calls `play`."""

import random
import time
import uuid
from datetime import UTC, datetime

import inflection

ENTRY = "Käse 🌻 Brot." * 41


def page():
    """100 entries with 64 KiB of text."""
    return [ENTRY] * 100


def show():
    print("item", {"name": "milk", "cents": 129})
    return "printed"


def throw():
    raise ValueError("the probe fails")


async def promise():
    return "too late"


def late():
    import colorsys

    # Python itself imports a module for each of these.
    day = datetime.strptime("24.12.2026 +0100", "%d.%m.%Y %z").date()
    word = b"K\xe4se".decode("cp1252")
    return f"{colorsys.rgb_to_hsv(1.0, 0.0, 0.0)} {day} {word}"


PROBES = {
    "print": show,
    "throw": throw,
    "nothing": lambda: None,
    "promise": promise,
    "time": lambda: str(int(time.time())),
    "date": lambda: str(int(datetime.now(UTC).timestamp())),
    "random": lambda: str(random.random()),
    "uuid": lambda: str(uuid.uuid4()),
    "late": late,
    "computed": lambda: __import__("wave").__name__,
    "library": lambda: inflection.underscore("GreenTea"),
}


def play(probe, entries, answer=str):
    """Plays a probe, and gives `answer(text)`.

    A result that is no text stays as it is, so that the hook returns it. `entries` gets the page in
    the way that is usual for the kind of program.
    """
    result = f"{entries().count(ENTRY)} whole entries" if probe == "large" else PROBES[probe]()
    return answer(result) if isinstance(result, str) else result
