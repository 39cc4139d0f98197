"""The host of an extension, and the exports of its component. Imported inside a component only."""

# The functions of the world come with the component, so their results have no type here.
# mypy: disable-error-code="no-any-return"

import gc
import os
import random
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from componentize_py_types import Err
from wit_world.exports import events
from wit_world.imports import host

from althing._contract import traceback_of
from althing._errors import Error, outcome_of, printable
from althing._host import enter
from althing.extension._calls import Refusal, config_of
from althing.extension._client import Client
from althing.extension._life import Extension, deliver, event_of, start, stop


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
        host.log(host.Level[level.upper()], printable(text))


@contextmanager
def _answering(fails: type[Exception] | tuple[()]) -> Iterator[None]:
    """Makes an exception of the type ``fails`` the export's error. Any other exception traps."""
    try:
        yield
    except fails as error:
        if not isinstance(error, Error):
            _log_traceback(error)
        raise Err(printable(outcome_of(error))) from None
    except BaseException as error:  # noqa: BLE001
        _log_traceback(error)
        # An exception that leaves the component traps as well, but its runtime logs a panic first.
        os.abort()
    finally:
        sys.stdout.flush()


def _log_traceback(error: BaseException) -> None:
    sys.stdout.flush()
    print(*traceback_of(error), sep="\n", file=sys.stderr, flush=True)


def exports(kind: type[Extension]) -> tuple[type, type, type]:
    """The classes ``Start``, ``Stop`` and ``Events``. Called once, when the component is built."""
    instance: Extension

    class Start:
        def init(self, config: str) -> None:
            nonlocal instance
            # The image has one seed for all instances.
            random.seed()
            with _answering(Exception):
                instance = start(kind, Client(_Node(), config_of(config)))

    class Stop:
        def cleanup(self) -> None:
            with _answering(()):
                stop(instance)

    class Events:
        def on_event(self, topic: str, payload: str) -> Any:
            # A job has its own attempts, and its error belongs on the job.
            with _answering(Exception if topic == "job" else Error):
                return events.Progress[deliver(instance, event_of(topic, payload)).name]

    enter(_Node())
    gc.collect()
    gc.freeze()
    return Start, Stop, Events
