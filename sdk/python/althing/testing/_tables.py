"""The tables of a test realm: lists of rows, sorted when they are read."""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from althing._errors import Error, Kind

Row = dict[str, Any]

PAGE_ROWS_MAX = 1_000

_HOLDS: dict[str, Callable[[Any], bool]] = {
    "integer": lambda value: type(value) in (int, float) and value % 1 == 0 and abs(value) < 2**53,
    "number": lambda value: type(value) in (int, float),
    "text": lambda value: isinstance(value, str),
    "boolean": lambda value: isinstance(value, bool),
    "json": lambda value: True,
}


def _values(row: Row, columns: Sequence[str]) -> list[Any]:
    return [row.get(name) for name in columns]


def _rank(values: Sequence[Any]) -> list[tuple[bool, Any]]:
    """``None`` comes first."""
    return [(value is not None, value) for value in values]


@dataclass
class Table:
    """One table. A change replaces ``stored``, so a shallow copy saves it."""

    declared: dict[str, Any]
    stored: tuple[Row, ...] = ()
    last_id: int = 0

    def rows(self, columns: Sequence[str] = ()) -> list[Row]:
        """All rows, in the order of ``columns`` and then of the key."""
        order = [*columns, *self.declared["key"]]
        rows = sorted(self.stored, key=lambda row: _rank(_values(row, order)))
        return [self.shown(row) for row in rows]

    def shown(self, row: Row) -> Row:
        nulls = {column["name"]: None for column in self.declared["columns"] if column["optional"]}
        return {**nulls, **row}

    def holding(self, columns: Sequence[str], values: list[Any]) -> Row | None:
        return next((row for row in self.stored if _values(row, columns) == values), None)

    def find(self, text: str) -> Row | None:
        key, columns = json.loads(text), self.declared["key"]
        key = key if isinstance(key, list) else [key]
        if len(key) != len(columns):
            raise self.error(f"key: has {len(key)} values; give {', '.join(columns)}")
        self.check(columns, key)
        return self.holding(columns, key)

    def store(self, row: Row, old: Row | None) -> str:
        names = [*row, *(column["name"] for column in self.declared["columns"])]
        self.check(names, _values(row, names))
        key = self.declared["key"]
        unique = [index["columns"] for index in self.declared["indexes"] if index["unique"]]
        for columns in [key, *unique]:
            values = _values(row, columns)
            if None not in values and (self.holding(columns, values) or old) is not old:
                reason = f"another row has this {', '.join(columns)}, which must be unique"
                raise self.error(reason, Kind.CONFLICT)
        if isinstance(row[key[0]], int):
            self.last_id = max(self.last_id, row[key[0]])
        self.stored = (*(other for other in self.stored if other is not old), row)
        return json.dumps(self.shown(row))

    def check(self, names: Sequence[str], values: Any) -> None:
        if not isinstance(values, list) or len(values) > len(names):
            raise self.error(f"range: wants a list with values of {', '.join(names)}")
        for name, value in zip(names, values, strict=False):
            column = self.part("columns", name)
            if not (column["optional"] if value is None else _HOLDS[column["type"]](value)):
                raise self.error(f"column {name}: holds {column['type']}, and not {value!r}")

    def part(self, parts: str, name: str) -> dict[str, Any]:
        found: dict[str, dict[str, Any]] = {part["name"]: part for part in self.declared[parts]}
        if name not in found:
            raise self.error(f'"{name}": is not declared among its {parts}')
        return found[name]

    def error(self, reason: str, kind: Kind = Kind.INVALID) -> Error:
        return Error(f"table {self.declared['name']}: {reason}", kind)


@dataclass
class CallTables:
    """The interface ``tables`` for one call."""

    tables: dict[str, Table]
    check_writes: Callable[[str], None]

    def _open(self, name: str, write: str | None = None) -> Table:
        if write is not None:
            self.check_writes(f"tables.{write}")
        if name not in self.tables:
            reason = "is not declared; make it an attribute of the contract"
            raise Error(f'table "{name}": {reason}', Kind.INVALID)
        return self.tables[name]

    def get(self, table: str, key: str) -> str | None:
        found = self._open(table)
        row = found.find(key)
        return None if row is None else json.dumps(found.shown(row))

    def insert(self, table: str, row: str) -> str:
        found, new = self._open(table, "insert"), json.loads(row)
        key, *others = found.declared["key"]
        if not others and found.part("columns", key)["type"] == "integer" and new.get(key) is None:
            new[key] = found.last_id + 1
        return found.store(new, None)

    def put(self, table: str, row: str) -> str:
        found, new = self._open(table, "put"), json.loads(row)
        key = found.declared["key"]
        return found.store(new, found.holding(key, _values(new, key)))

    def update(self, table: str, key: str, changes: str) -> str:
        found = self._open(table, "update")
        old = found.find(key)
        if old is None:
            raise found.error(f"has no row with the key {key}", Kind.NOT_FOUND)
        new = {**old, **json.loads(changes)}
        if any(new[name] != old[name] for name in found.declared["key"]):
            raise found.error("key: cannot change; delete the row, and insert another")
        return found.store(new, old)

    def delete(self, table: str, key: str) -> bool:
        found = self._open(table, "delete")
        old = found.find(key)
        found.stored = tuple(row for row in found.stored if row is not old)
        return old is not None

    def page(self, table: str, range: str) -> str:
        found, wanted = self._open(table), json.loads(range)
        equal, limit, key = wanted["equal"], wanted["limit"], found.declared["key"]
        if not 1 <= limit <= PAGE_ROWS_MAX:
            raise found.error(f"limit {limit}: use 1 to {PAGE_ROWS_MAX}")
        by_key = {"columns": key, "unique": False}
        index = by_key if wanted["index"] is None else found.part("indexes", wanted["index"])
        order = [*index["columns"], *key]
        for bound in wanted["from"], wanted["below"]:
            found.check(index["columns"], equal if bound is None else [*equal, bound])

        def is_inside(row: Row) -> bool:
            place = _values(row, order)
            own = _rank(place[len(equal) :][:1])
            return (
                place[: len(equal)] == equal
                and (wanted["from"] is None or own >= _rank([wanted["from"]]))
                and (wanted["below"] is None or own < _rank([wanted["below"]]))
                and not (index["unique"] and None in place)
            )

        def is_onward(row: Row) -> bool:
            place, after = _rank(_values(row, order)), _rank(json.loads(wanted["after"]))
            return place < after if wanted["reverse"] else place > after

        rows = list(filter(is_inside, found.rows(index["columns"])))
        rows = rows if wanted["after"] is None else list(filter(is_onward, rows))
        rows = rows[::-1] if wanted["reverse"] else rows
        next = json.dumps(_values(rows[limit - 1], order)) if len(rows) > limit else None
        return json.dumps({"rows": rows[:limit], "next": next})
