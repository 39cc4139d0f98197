"""The host of an extension, and the exports of its component. Imported inside a component only."""

# The functions of the world come with the component, so their results have no type here.
# mypy: disable-error-code="no-any-return"

import gc
import random
import sys
import time
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from componentize_py_types import Err
from wit_world.exports import events
from wit_world.imports import host

from althing._errors import Error, outcome_of
from althing._host import enter
from althing.extension._calls import Refusal, config_of
from althing.extension._client import Client
from althing.extension._life import Extension, deliver, event_of


class _Node:
    """The imports of the world."""

    def call(self, operation: str, payload: str) -> str:
        try:
            return host.call(operation, None, payload)
        except Err as refused:
            raise Refusal(refused.value) from None

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def log(self, level: str, text: str) -> None:
        host.log(host.Level[level.upper()], _text(text))


def _text(text: object) -> str:
    """The world takes no half of a surrogate pair."""
    return str(text).encode(errors="replace").decode()


@contextmanager
def _answering(fails: type[Exception] | tuple[()]) -> Iterator[None]:
    """Makes an exception of the type ``fails`` the export's error.

    After any other exception, the interpreter prints the traceback and traps.
    """
    try:
        yield
    except fails as error:
        if not isinstance(error, Error):
            traceback.print_exc()
        raise Err(_text(outcome_of(error))) from None
    finally:
        sys.stdout.flush()


def _import_for_tracebacks() -> None:
    """A component can import nothing when it runs, and a traceback imports its helpers late."""
    try:
        # The misspelt name brings the module for suggestions, and the accent the one for widths.
        sys.stdot.write("é")  # type: ignore[attr-defined]
    except AttributeError:
        traceback.format_exc()


def exports(kind: type[Extension]) -> tuple[type, type, type]:
    """The classes ``Start``, ``Stop`` and ``Events``. Called once, when the component is built."""
    instance: Extension

    class Start:
        def init(self, config: str) -> None:
            nonlocal instance
            # The image has one seed for all instances.
            random.seed()
            with _answering(Exception):
                instance = kind(Client(_Node(), config_of(config)))
                instance.init()

    class Stop:
        def cleanup(self) -> None:
            with _answering(()):
                instance.cleanup()

    class Events:
        def on_event(self, topic: str, payload: str) -> Any:
            with _answering(Error):
                return events.Progress[deliver(instance, event_of(topic, payload)).name]

    _import_for_tracebacks()
    enter(_Node())
    gc.collect()
    gc.freeze()
    return Start, Stop, Events
