"""The named values of an object: decoded, and described by a schema."""

import dataclasses
import enum
import json
from collections.abc import Callable
from typing import Any

from althing._mismatch import Mismatch, one_of, shown, unexpected

#: Stands for the default of a field that has none.
REQUIRED: Any = object()


@dataclasses.dataclass(frozen=True)
class Decoder:
    """Turns a value of JSON into one of a type."""

    expected: str
    decode: Callable[[Any], Any]
    schema: Callable[[], dict[str, Any]]
    """The JSON schema of what it takes; an empty one where a schema cannot say it."""


@dataclasses.dataclass(frozen=True)
class Field:
    """A named value inside of an object."""

    decoder: Decoder
    default: Callable[[], Any] = REQUIRED

    def schema(self) -> dict[str, Any]:
        """What the value may be, with the default if JSON can give it."""
        schema = self.decoder.schema()
        if self.default is REQUIRED:
            return schema
        try:
            text = json.dumps(self.default(), ensure_ascii=False, allow_nan=False, default=_plain)
            default = json.loads(text.encode())
            self.decoder.decode(default)
        # A factory may want the call that there is not, and a default may be of another type.
        except Exception:  # noqa: BLE001
            return schema
        return {**schema, "default": default}


class Fields:
    """The named values of an object, and no others."""

    def __init__(self, fields: dict[str, Field]) -> None:
        self._fields = fields

    def decode(self, value: Any) -> dict[str, Any]:
        """The values by name."""
        if type(value) is not dict:
            raise unexpected(value, "an object")
        fields = self._fields
        for name in value:
            if name not in fields:
                expected = one_of(fields, "expected ") or "there are none"
                raise Mismatch(f"unknown field `{shown(name)}`, {expected}")
        decoded = {}
        for name, field in fields.items():
            if name in value:
                try:
                    decoded[name] = field.decoder.decode(value[name])
                except Mismatch as mismatch:
                    raise mismatch.within(name) from None
            elif field.default is REQUIRED:
                raise Mismatch(f"missing field `{name}`")
            else:
                decoded[name] = field.default()
        return decoded

    def schema(self) -> dict[str, Any]:
        """What the object may be."""
        required = [name for name, field in self._fields.items() if field.default is REQUIRED]
        return {
            "type": "object",
            "properties": {name: field.schema() for name, field in self._fields.items()},
            **({"required": required} if required else {}),
            "additionalProperties": False,
        }


def constantly(value: Any) -> Callable[[], Any]:
    """What always gives ``value``."""
    return lambda: value


def _plain(value: Any) -> Any:
    """What JSON has for a default."""
    if isinstance(value, enum.Enum):
        return value.value
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError
