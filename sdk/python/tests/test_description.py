"""What a contract says it can do."""

import dataclasses
import enum
import json
import unittest
from typing import Any, Literal

from althing import U8, Contract, call, query
from althing._description import description_of
from althing._schema_check import check_schema
from althing._types import decoder_of


class Colour(enum.Enum):
    """How it looks."""

    RED = "red"
    BLUE = "blue"


@dataclasses.dataclass
class Transfer:
    to: str
    amount: U8 = 1
    tags: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Point:
    """A place."""

    x: float


NULL = {"type": "null"}
BYTE = {"type": "integer", "minimum": 0, "maximum": 255}
TRANSFER = {
    "type": "object",
    "properties": {
        "to": {"type": "string"},
        "amount": {**BYTE, "default": 1},
        "tags": {"type": "array", "items": {"type": "string"}, "default": []},
    },
    "required": ["to"],
    "additionalProperties": False,
}


class Description(unittest.TestCase):
    def test_it_has_methods_texts_and_arguments_in_the_order_of_the_author(self) -> None:
        class Shop(Contract):
            """Sells things.

            Everybody may buy
            ``one`` of them:
            - red
            - blue
            """

            @call
            def sell(self, to: str, how: Transfer = Transfer("me", 2)) -> None:  # noqa: B008
                """Sells."""

            @query
            def all(self) -> Any: ...

            @call
            def again(self, colour: Colour = Colour.RED, more: U8 | None = None) -> None: ...

        def args(required: list[str] | None = None, **properties: Any) -> Any:
            all = {"type": "object", "properties": properties, "additionalProperties": False}
            return {**all, "required": required} if required else all

        colours = {"enum": ["red", "blue"], "description": "How it looks."}
        how = {**TRANSFER, "default": {"to": "me", "amount": 2, "tags": []}}
        more = {"anyOf": [BYTE, NULL], "default": None}
        self.assertEqual(
            json.loads(description_of(Shop)),
            {
                "format": 1,
                "about": "Sells things.\n\nEverybody may buy `one` of them:\n- red\n- blue",
                "calls": [
                    {
                        "name": "sell",
                        "about": "Sells.",
                        "args": args(["to"], to={"type": "string"}, how=how),
                    },
                    {
                        "name": "again",
                        "args": args(colour={**colours, "default": "red"}, more=more),
                    },
                ],
                "queries": [{"name": "all", "args": args()}],
            },
        )

    def test_each_type_has_a_schema(self) -> None:
        for hint, schema in [
            (Any, {}),
            (bool, {"type": "boolean"}),
            (int, {"type": "integer"}),
            (float, {"type": "number"}),
            (None, NULL),
            (U8, BYTE),
            (str | U8 | None, {"anyOf": [{"type": "string"}, BYTE, NULL]}),
            (str | int, {"anyOf": [{"type": "string"}, {"type": "integer"}]}),
            (Literal["a", 1, True, None], {"enum": ["a", 1, True, None]}),  # noqa: PYI061
            # JSON can give none of these.
            (Literal[b"a", Colour.RED], {"enum": []}),
            (enum.Enum("Odd", {"A": float("nan"), "B": (1,), "C": 2}), {"enum": [2]}),
            (list, {"type": "array", "items": {}}),
            (
                tuple[str, U8],
                {
                    "type": "array",
                    "prefixItems": [{"type": "string"}, BYTE],
                    "minItems": 2,
                    "maxItems": 2,
                },
            ),
            (dict[str, U8], {"type": "object", "additionalProperties": BYTE}),
            (Transfer, TRANSFER),
            (
                Point,
                {
                    "type": "object",
                    "properties": {"x": {"type": "number"}},
                    "required": ["x"],
                    "additionalProperties": False,
                    "description": "A place.",
                },
            ),
        ]:
            with self.subTest(hint):
                self.assertEqual(decoder_of(hint).schema(), schema)
                check_schema(schema)

    def test_a_default_that_no_caller_can_give_is_left_out(self) -> None:
        def of_a_call() -> int:
            raise RuntimeError("no call is running")

        for default in (b"x", float("nan"), "\ud800", 7, None):

            class One(Contract):
                @call
                def one(self, x: str = default) -> None: ...  # type: ignore[assignment]

            with self.subTest(default):
                [one] = json.loads(description_of(One))["calls"]
                self.assertEqual(one["args"]["properties"], {"x": {"type": "string"}})
                self.assertNotIn("required", one["args"])
        late = dataclasses.field(default_factory=of_a_call)
        schema = decoder_of(dataclasses.make_dataclass("Late", [("x", int, late)])).schema()
        self.assertEqual(schema["properties"], {"x": {"type": "integer"}})


if __name__ == "__main__":
    unittest.main()
