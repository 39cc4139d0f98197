"""Types that a method can take: what JSON becomes of each, and its schema.

Everything about types happens once, when the class is defined; a call only runs the decoders. The
schemas are for :mod:`althing._description`, when the contract is built.
"""

import dataclasses
import enum
import math
import types
import typing
from collections.abc import Iterable
from typing import Annotated, Any

from althing._docstring import own_text
from althing._fields import REQUIRED, Decoder, Field, Fields, constantly
from althing._mismatch import Mismatch, described, one_of, shown, unexpected


@dataclasses.dataclass(frozen=True)
class Between:
    """Limits of an integer, both part of the range, under a name for people."""

    name: str
    low: int
    high: int


U8 = Annotated[int, Between("u8", 0, 2**8 - 1)]
U16 = Annotated[int, Between("u16", 0, 2**16 - 1)]
U32 = Annotated[int, Between("u32", 0, 2**32 - 1)]
U64 = Annotated[int, Between("u64", 0, 2**64 - 1)]
I8 = Annotated[int, Between("i8", -(2**7), 2**7 - 1)]
I16 = Annotated[int, Between("i16", -(2**15), 2**15 - 1)]
I32 = Annotated[int, Between("i32", -(2**31), 2**31 - 1)]
I64 = Annotated[int, Between("i64", -(2**63), 2**63 - 1)]


def decoder_of(hint: Any) -> Decoder:
    """The decoder for a type; :class:`TypeError` when JSON cannot hold it."""
    if hint is Any or hint is object:
        return Decoder("anything", lambda value: value, dict)
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    # `Annotated` may hold a dict, and then has no hash.
    if origin is None and hint in _PLAIN:
        return _PLAIN[hint]
    if origin is Annotated:
        limits = [limit for limit in args[1:] if isinstance(limit, Between)]
        return _between(limits[0]) if limits else decoder_of(args[0])
    if origin in (typing.Union, types.UnionType):
        return _union(args)
    if origin is typing.Literal:
        return _choice({_key(choice): choice for choice in args})
    if hint is list or origin is list:
        return _list(decoder_of(args[0] if args else Any))
    if origin is tuple and args and Ellipsis not in args:
        return _tuple([decoder_of(arg) for arg in args])
    if hint is dict or (origin is dict and args[0] is str):
        return _dict(decoder_of(args[1] if args else Any))
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        return _choice({_key(member.value): member for member in hint}, own_text(hint))
    if isinstance(hint, type) and dataclasses.is_dataclass(hint):
        return _dataclass(hint)
    raise TypeError(f"{hint!r} is no type that JSON can hold")


def _exactly(expected: str, kind: type, name: str) -> Decoder:
    def decode(value: Any) -> Any:
        # `type` and not `isinstance`: a bool is no int.
        if type(value) is not kind:
            raise unexpected(value, expected)
        return value

    return Decoder(expected, decode, lambda: {"type": name})


def _number(value: Any) -> float:
    if type(value) is not float and type(value) is not int:
        raise unexpected(value, "a number")
    try:
        return float(value)
    except OverflowError:
        raise unexpected(value, "a number") from None


_PLAIN: dict[Any, Decoder] = {
    bool: _exactly("a boolean", bool, "boolean"),
    int: _exactly("an integer", int, "integer"),
    str: _exactly("a string", str, "string"),
    float: Decoder("a number", _number, lambda: {"type": "number"}),
    None: _exactly("null", types.NoneType, "null"),
    types.NoneType: _exactly("null", types.NoneType, "null"),
}


def _between(limits: Between) -> Decoder:
    def decode(value: Any) -> int:
        if type(value) is not int:
            raise unexpected(value, limits.name)
        if not limits.low <= value <= limits.high:
            raise Mismatch(f"invalid value: {described(value)}, expected {limits.name}")
        return value

    schema = {"type": "integer", "minimum": limits.low, "maximum": limits.high}
    return Decoder(limits.name, decode, lambda: dict(schema))


def _union(args: Iterable[Any]) -> Decoder:
    some = [decoder_of(arg) for arg in args if arg is not types.NoneType]
    one = some[0] if len(some) == 1 else _either(some)
    if types.NoneType not in args:
        return one
    return Decoder(
        one.expected,
        lambda value: None if value is None else one.decode(value),
        lambda: {"anyOf": [*(decoder.schema() for decoder in some), {"type": "null"}]},
    )


def _either(decoders: list[Decoder]) -> Decoder:
    expected = " or ".join(decoder.expected for decoder in decoders)

    def decode(value: Any) -> Any:
        for decoder in decoders:
            try:
                return decoder.decode(value)
            except Mismatch:
                continue
        raise unexpected(value, expected)

    return Decoder(expected, decode, lambda: {"anyOf": [decoder.schema() for decoder in decoders]})


def _key(value: Any) -> tuple[type, Any]:
    # True and 1 are the same key of a dict otherwise.
    return (type(value), value)


def _is_finite(value: Any) -> bool:
    return not isinstance(value, float) or math.isfinite(value)


def _choice(choices: dict[tuple[type, Any], Any], text: str = "") -> Decoder:
    expected = one_of([choice for _, choice in choices], "")

    def decode(value: Any) -> Any:
        try:
            return choices[_key(value)]
        except (KeyError, TypeError):
            raise Mismatch(f"invalid value: {described(value)}, expected {expected}") from None

    def schema() -> dict[str, Any]:
        # JSON has no other constants, so nothing else can ever be given.
        values = [value for kind, value in choices if kind in _PLAIN and _is_finite(value)]
        return {"enum": values, **({"description": text} if text else {})}

    return Decoder(expected, decode, schema)


def _items(value: list[Any], decoders: Iterable[Decoder]) -> list[Any]:
    items = []
    for at, (item, decoder) in enumerate(zip(value, decoders, strict=True)):
        try:
            items.append(decoder.decode(item))
        except Mismatch as mismatch:
            raise mismatch.within(f"[{at}]") from None
    return items


def _list(item: Decoder) -> Decoder:
    def decode(value: Any) -> list[Any]:
        if type(value) is not list:
            raise unexpected(value, "a sequence")
        return _items(value, (item for _ in value))

    return Decoder("a sequence", decode, lambda: {"type": "array", "items": item.schema()})


def _tuple(items: list[Decoder]) -> Decoder:
    expected = f"a sequence of {len(items)}"

    def decode(value: Any) -> tuple[Any, ...]:
        if type(value) is not list:
            raise unexpected(value, expected)
        if len(value) != len(items):
            raise Mismatch(f"invalid length {len(value)}, expected {expected}")
        return tuple(_items(value, items))

    def schema() -> dict[str, Any]:
        schemas = [item.schema() for item in items]
        return {
            "type": "array",
            "prefixItems": schemas,
            "minItems": len(items),
            "maxItems": len(items),
        }

    return Decoder(expected, decode, schema)


def _dict(item: Decoder) -> Decoder:
    def decode(value: Any) -> dict[str, Any]:
        if type(value) is not dict:
            raise unexpected(value, "an object")
        decoded = {}
        for name, inner in value.items():
            try:
                decoded[name] = item.decode(inner)
            except Mismatch as mismatch:
                raise mismatch.within(shown(name)) from None
        return decoded

    return Decoder(
        "an object", decode, lambda: {"type": "object", "additionalProperties": item.schema()}
    )


def _dataclass(kind: type) -> Decoder:
    hints = typing.get_type_hints(kind, include_extras=True)
    fields = {}
    for field in dataclasses.fields(kind):
        if field.init:
            default = REQUIRED
            if field.default is not dataclasses.MISSING:
                default = constantly(field.default)
            elif field.default_factory is not dataclasses.MISSING:
                default = field.default_factory
            fields[field.name] = Field(decoder_of(hints[field.name]), default)
    inner = Fields(fields)
    text = own_text(kind)

    def schema() -> dict[str, Any]:
        return {**inner.schema(), **({"description": text} if text else {})}

    return Decoder("an object", lambda value: kind(**inner.decode(value)), schema)
