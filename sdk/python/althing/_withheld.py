"""Makes the clock and random numbers fail while an actor runs.

The host's clock stands at 1970 for an actor, and each message would get the same random numbers.
"""

import datetime
import gc
import os
import random
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from althing._host import is_actor_running

_NO_CLOCK = "an actor has no clock; put the time into the message"
_NO_RANDOMNESS = (
    "an actor has no randomness; put the number or the id into the message, "
    "or a seed for `random.Random(seed)`"
)

#: These functions of ``time`` read the clock, unless they get this many arguments.
_ARGUMENTS_WITH_TIME = {"asctime": 1, "ctime": 1, "gmtime": 1, "localtime": 1, "strftime": 2}
#: All other methods of a generator draw through these.
_DRAWS = ("random", "getrandbits")
#: The generator behind the functions of the module ``random``.
_SHARED: random.Random = vars(random)["_inst"]


class _Withheld:
    """Stands in for a function. As with a built-in function, a class does not bind it."""

    def __init__(self, function: Callable[..., Any], reason: str, arguments: int = 0) -> None:
        self._function = function
        self._reason = reason
        self._arguments = arguments

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        has_time = 0 < self._arguments <= len(args) and args[-1] is not None
        # `logging` stamps each record, even if its format shows no time.
        is_logging = sys._getframe(1).f_globals.get("__name__") == "logging"
        if is_actor_running() and not has_time and not is_logging:
            raise RuntimeError(self._reason)
        return self._function(*args, **kwargs)


class _OfShared:
    """Calls the current method of the shared generator. ``random`` has bound the first one."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        return getattr(_SHARED, self._name)(*args, **kwargs)


class _Swap(NamedTuple):
    owner: object
    name: str
    new: Any


def withhold() -> None:
    """Replaces the functions for good. Call it before the actor's modules import any of them."""
    _apply(_swaps())
    _unseed(_SHARED)


@contextmanager
def withheld() -> Iterator[None]:
    """Replaces the functions for a while. A name that was imported from them earlier escapes."""
    undo = _apply(_swaps())
    _unseed(_SHARED)
    try:
        yield
    finally:
        _apply(undo)
        _allow(_SHARED)


def _apply(swaps: list[_Swap]) -> list[_Swap]:
    """Gives the swaps that undo these."""
    undo = [swap._replace(new=vars(swap.owner)[swap.name]) for swap in swaps]
    for swap in swaps:
        try:
            setattr(*swap)
        except TypeError:
            # A class that is written in C refuses, but the dict behind its `vars` can be changed.
            gc.get_referents(vars(swap.owner))[0][swap.name] = swap.new
    # Python caches the attributes of classes. The function has its first name since Python 3.13.
    (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()
    return undo


def _swaps() -> list[_Swap]:
    return [*_clocks(), *_randomness()]


def _clocks() -> Iterator[_Swap]:
    for name in ("time", "time_ns", *_ARGUMENTS_WITH_TIME):
        arguments = _ARGUMENTS_WITH_TIME.get(name, 0)
        yield _Swap(time, name, _Withheld(getattr(time, name), _NO_CLOCK, arguments))
    for kind, name in [
        (datetime.date, "today"),
        (datetime.datetime, "now"),
        (datetime.datetime, "utcnow"),
    ]:
        if name in vars(kind):
            method = classmethod(_Withheld(vars(kind)[name], _NO_CLOCK))
            yield _Swap(kind, name, method)


def _randomness() -> Iterator[_Swap]:
    """A generator may be made without a seed, as many libraries do. Only a draw from it fails."""
    plain_seed, plain_setstate = random.Random.seed, random.Random.setstate

    def seed(self: random.Random, a: Any = None, version: int = 2) -> None:
        plain_seed(self, a, version)
        if a is None:
            _unseed(self)
        else:
            _allow(self)

    def setstate(self: random.Random, state: tuple[Any, ...]) -> None:
        plain_setstate(self, state)
        _allow(self)

    urandom = _Withheld(os.urandom, _NO_RANDOMNESS)
    yield _Swap(os, "urandom", urandom)
    yield _Swap(random, "_urandom", urandom)
    yield _Swap(random.Random, "seed", seed)
    yield _Swap(random.Random, "setstate", setstate)
    for name in ("seed", "setstate", *_DRAWS):
        yield _Swap(random, name, _OfShared(name))


def _unseed(generator: random.Random) -> None:
    _allow(generator)
    for name in _DRAWS:
        vars(generator)[name] = _Withheld(getattr(generator, name), _NO_RANDOMNESS)


def _allow(generator: random.Random) -> None:
    for name in _DRAWS:
        vars(generator).pop(name, None)
