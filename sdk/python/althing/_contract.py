"""A contract: its methods, and what happens when one is called."""

import dataclasses
import inspect
import json
import traceback
from collections.abc import Callable
from typing import Any, ClassVar, NamedTuple, TypeVar

from althing import _args
from althing._errors import Error, Kind, outcome_of
from althing._fields import Fields
from althing._hooks import finished
from althing._host import host
from althing._mismatch import Mismatch, one_of, shown

_Function = TypeVar("_Function", bound=Callable[..., Any])
_Output = TypeVar("_Output")

#: Frames of a traceback that are logged, innermost first to stay.
TRACEBACK_FRAMES_MAX = 16

APPLY = "apply"
QUERY = "query"
SCHEDULED = "scheduled"

#: The start of the methods that only the contract itself may call.
_LATER = "later/"
#: The query in which the node asks for the tables.
_DECLARATIONS = "tables/"

_MARK = "__althing_method__"
#: Modules between an export and what the author wrote.
_OWN = (
    "althing._contract",
    "althing._actor",
    "althing._hooks",
    "althing.extension._guest",
    "althing.extension._life",
    "althing.task._task",
    "contextlib",
)


def call(function: _Function) -> _Function:
    """Makes a method of a :class:`Contract` an instruction.

    Its arguments are given by name, as JSON, and checked: an unknown one, a missing one without a
    default and one of another type are refused by name. What it returns becomes the output: bytes
    as they are, anything else as JSON, objects in the order of their keys as they were inserted.
    """
    return _mark(function, APPLY)


def query(function: _Function) -> _Function:
    """Makes a method of a :class:`Contract` a query: as :func:`call`, but it cannot write."""
    return _mark(function, QUERY)


def scheduled(function: _Function) -> _Function:
    """Makes a method of a :class:`Contract` one for later work. No outside caller reaches it."""
    return _mark(function, SCHEDULED)


class Declared:
    """A table, as an attribute of a contract."""

    declaration: dict[str, Any]


class Method(NamedTuple):
    """A method, and how it gets its arguments."""

    side: str
    function: Callable[..., Any]
    fields: Fields


def _mark(function: _Function, side: str) -> _Function:
    if not inspect.isfunction(function):
        raise TypeError("@call and @query stand above a function, without arguments")
    # At once: later on, a method may hide a type of the same name, such as `list`.
    setattr(function, _MARK, Method(side, function, _args.fields_of(function)))
    return function


class Contract:
    """A replicated program: see the package's text. Define one per ``app.py``.

    A call runs on an instance of its own, made without arguments. A contract that takes over from
    another version of itself may define ``migrate``: it runs once, when it is activated.
    """

    __althing_methods__: ClassVar[dict[str, dict[str, Method]]] = {
        APPLY: {},
        QUERY: {},
        SCHEDULED: {},
    }

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        methods: dict[str, dict[str, Method]] = {APPLY: {}, QUERY: {}, SCHEDULED: {}}
        for above in reversed(cls.__mro__):
            for name, function in vars(above).items():
                method = getattr(function, _MARK, None)
                if method is not None:
                    methods[method.side][name] = method
        cls.__althing_methods__ = methods

    def migrate(self, from_version: str) -> None:
        """Brings what is in :mod:`althing.db` into the form that this version expects.

        ``from_version`` is what the manifest of the version before says. An exception undoes
        everything, and the version before stays active. Programs may be queried, not called.
        With :mod:`althing.migration`, it goes on in steps.
        """
        raise NotImplementedError


def methods_of(contract: type[Contract], side: str) -> dict[str, Method]:
    """The calls or the queries by name, in the order of the class."""
    return contract.__althing_methods__[side]


def declarations_of(contract: type[Contract]) -> list[dict[str, Any]]:
    """The declarations of the contract's tables."""
    found = inspect.getmembers_static(contract, lambda value: isinstance(value, Declared))
    return [table.declaration for _, table in found]


def scheduled_call(
    function: Callable[..., Any], args: dict[str, Any], added: dict[str, Any]
) -> tuple[str, str]:
    """The method and the JSON args for the host, which adds ``added``.

    They are checked now, since a mistake would otherwise show only when the call is due.
    """
    method = getattr(function, _MARK, None)
    if method is None or method.side != SCHEDULED:
        raise TypeError("later work: wants a method with `@later.scheduled`, like `self.remind`")
    text = encode_text(args, "args")
    try:
        method.fields.decode({**json.loads(text), **added})
    except Mismatch as mismatch:
        raise TypeError(f"scheduled method {function.__name__}: {mismatch}") from None
    return _LATER + function.__name__, text


def migrates(contract: type[Contract]) -> bool:
    """Whether the contract wants to be told when it takes over."""
    return contract.migrate is not Contract.migrate


class Refused(Exception):
    """A call that failed, with the text of its outcome. The cause is what the contract raised."""

    def text(self) -> str:
        """The export's error. A refusal's code and data follow its message, as the WIT says."""
        error = self.__cause__
        if not isinstance(error, Error):
            return str(self)
        try:
            return f"{self}\0{error.code}\0{encode_text(error.data, 'data')}"
        except Error as misfit:
            return f"{self}; {misfit.message}"


def run(contract: type[Contract], side: str, name: str, args: bytes) -> bytes:
    """Runs a method; whatever goes wrong is :class:`Refused`."""
    return _guarded(_dispatch, contract, side, name, args)


def migrate(contract: type[Contract], from_version: str) -> None:
    """Runs the migration; whatever goes wrong is :class:`Refused`."""
    _guarded(_migrate, contract, from_version)


def _dispatch(contract: type[Contract], side: str, name: str, args: bytes) -> bytes:
    if side == QUERY and name == _DECLARATIONS:
        return encode(declarations_of(contract), "tables")
    if side == APPLY and name.startswith(_LATER):
        if host().caller() != host().program():
            raise Error(f"{shown(name)}: only the contract itself schedules this", Kind.DENIED)
        side, name = SCHEDULED, name.removeprefix(_LATER)
    methods = methods_of(contract, side)
    if name not in methods:
        there = one_of(methods, "there is ") or "there are none"
        raise Error(f"unknown method `{shown(name)}`; {there}", code="bad-arguments")
    method = methods[name]
    try:
        values = method.fields.decode(_args.parse(args))
    except Mismatch as mismatch:
        raise Error(f"args of {name}: {mismatch}", code="bad-arguments") from None
    reply = finished(method.function, method.function(contract(), **values))
    # Nobody reads the reply of a scheduled call, so it must not fail it.
    return encode(None if side == SCHEDULED else reply, "reply")


def _migrate(contract: type[Contract], from_version: str) -> None:
    finished(contract.migrate, contract().migrate(from_version))  # type: ignore[func-returns-value]


def _guarded(run: Callable[..., _Output], *args: Any) -> _Output:
    """What ``run`` gives; whatever goes wrong is :class:`Refused`, and a defect is logged."""
    try:
        return run(*args)
    except Error as error:
        raise Refused(error.message) from error
    # `SystemExit` and its like as well: what gets out of here is a trap, and costs the whole fuel.
    except BaseException as error:
        text = outcome_of(error)
        for line in traceback_of(error):
            host().log("error", line)
        raise Refused(text) from error


def traceback_of(error: BaseException) -> list[str]:
    """The lines of the traceback of a defect in the program, from its own first frame on."""
    at = error.__traceback__
    while at is not None and at.tb_next is not None and at.tb_frame.f_globals["__name__"] in _OWN:
        at = at.tb_next
    try:
        parts = traceback.format_exception(type(error), error, at, limit=-TRACEBACK_FRAMES_MAX)
        return "".join(parts).splitlines()
    except Exception:
        # A line is no reason to fail in another way.
        return [type(error).__name__]


def encode(value: Any, what: str) -> bytes:
    """``value`` as JSON, unless it is bytes. ``what`` names it in the error."""
    if isinstance(value, (bytes, bytearray)):
        return bytes(value)
    return encode_text(value, what).encode()


def encode_text(value: Any, what: str) -> str:
    """``value`` as JSON. ``what`` names it in the error."""
    try:
        if type(value) is int:
            # A common reply, at a tenth of the fuel.
            return str(value)
        text = _JSON.encode(value)
        # Half of a surrogate pair has no UTF-8.
        return text if text.isascii() else text.encode().decode()
    except RecursionError:
        raise Error(f"{what}: nested too deep for JSON") from None
    except (TypeError, ValueError) as error:
        raise Error(f"{what}: {error}") from None


def _plain(value: Any) -> Any:
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, (set, frozenset)):
        raise TypeError("a set has no order that is the same everywhere: give `sorted(...)`")
    if isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError("JSON has no bytes: give `.hex()`, or text")
    if inspect.iscoroutine(value):
        value.close()
        raise TypeError(f"{value.__qualname__} is `async`, and nothing awaits it; remove `async`")
    raise TypeError(f"JSON has no {type(value).__name__}")


_JSON = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)
