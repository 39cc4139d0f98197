"""Calls of the functions that an author has written."""

from collections.abc import Callable
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any, TypeVar

_Result = TypeVar("_Result")

_NOT_YET_RUN: frozenset[type] = frozenset([CoroutineType, AsyncGeneratorType, GeneratorType])


def finished(hook: Callable[..., _Result], result: _Result) -> _Result:
    """``result``, which ``hook`` has returned.

    Calling an ``async def`` or a generator function runs none of its body. That is a
    :class:`TypeError` here, so that work which never began does not count as done.
    """
    if type(result) in _NOT_YET_RUN:
        raise _not_run(getattr(hook, "__qualname__", "a method"), result)
    return result


def _not_run(name: str, result: Any) -> TypeError:
    if isinstance(result, GeneratorType):
        return TypeError(f"{name}: returned a generator, which nothing runs; return the result")
    if isinstance(result, CoroutineType):
        # Otherwise Python adds a warning that it was never awaited.
        result.close()
    return TypeError(f"{name}: is `async`, and nothing awaits it; remove `async` and `await`")
