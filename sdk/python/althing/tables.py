"""Tables: rows with a key and indexes, which the node keeps.

Declare each as an attribute of the contract::

    class Notes(Contract):
        notes = Table(
            "notes",
            columns={"id": "integer", "day": "text", "text": "text?"},
            key="id",
            indexes={"by_day": ["day"]},
        )

A column holds ``integer``, ``number``, ``text``, ``boolean`` or ``json``. With ``?``, it may be
``None``. What the node refuses is an :class:`althing.Error`, of the kind ``CONFLICT`` if a key or a
unique value is taken.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from althing._contract import Declared, encode_text
from althing._host import host

__all__ = ["Page", "Row", "Table"]

Row = dict[str, Any]
_Order = str | Sequence[str]

#: Rows that :meth:`Table.rows` fetches at a time: what is fetched is paid for.
_PAGE_ROWS = 64


@dataclass(frozen=True)
class Page:
    """A part of a range."""

    rows: list[Row]
    next: str | None
    """The ``after`` of the next page, if there is one."""


def _names(order: _Order) -> list[str]:
    return [order] if isinstance(order, str) else list(order)


def _row(text: str) -> Row:
    row: Row = json.loads(text)
    return row


class Table(Declared):
    """A table. No two rows may agree in a ``unique`` index, which leaves out those with a ``None``.

    A key is a value, or a tuple if it has several columns.
    """

    def __init__(
        self,
        name: str,
        *,
        columns: Mapping[str, str],
        key: _Order,
        indexes: Mapping[str, _Order] | None = None,
        unique: Mapping[str, _Order] | None = None,
    ) -> None:
        self._name = name
        self.declaration = {
            "name": name,
            "columns": [
                {"name": column, "type": kind.removesuffix("?"), "optional": kind.endswith("?")}
                for column, kind in columns.items()
            ],
            "key": _names(key),
            "indexes": [
                {"name": index, "columns": _names(order), "unique": is_unique}
                for orders, is_unique in [(indexes, False), (unique, True)]
                for index, order in (orders or {}).items()
            ],
        }

    def get(self, key: Any) -> Row | None:
        """The row with ``key``."""
        found = host().tables.get(self._name, encode_text(key, "key"))
        return None if found is None else _row(found)

    def insert(self, row: Any) -> Row:
        """Adds a row. If the key is one integer and the row lacks it, it gets the next number."""
        return _row(host().tables.insert(self._name, encode_text(row, "row")))

    def put(self, row: Any) -> Row:
        """Adds a row, or replaces the one with its key."""
        return _row(host().tables.put(self._name, encode_text(row, "row")))

    def update(self, key: Any, /, **changes: Any) -> Row:
        """Sets the columns that ``changes`` names, and gives the row."""
        texts = encode_text(key, "key"), encode_text(changes, "changes")
        return _row(host().tables.update(self._name, *texts))

    def delete(self, key: Any) -> bool:
        """Deletes a row; true when it was there."""
        return host().tables.delete(self._name, encode_text(key, "key"))

    def page(
        self,
        index: str | None = None,
        *,
        equal: Sequence[Any] = (),
        from_: Any = None,
        below: Any = None,
        reverse: bool = False,
        after: str | None = None,
        limit: int = 100,
    ) -> Page:
        """Up to 1,000 rows, in the order of ``index`` or else of the key.

        ``equal`` has the values of its first columns. ``from_`` and ``below`` bound the next one:
        the first is included, and the second is not.
        """
        bounds = {"equal": equal, "from": from_, "below": below}
        wanted = {"index": index, **bounds, "reverse": reverse, "after": after, "limit": limit}
        return Page(**json.loads(host().tables.page(self._name, encode_text(wanted, "range"))))

    def rows(self, index: str | None = None, **bounds: Any) -> Iterator[Row]:
        """All rows within the ``bounds`` of :meth:`page`, fetched as they are used."""
        page = self.page(index, limit=_PAGE_ROWS, **bounds)
        yield from page.rows
        while page.next is not None:
            page = self.page(index, limit=_PAGE_ROWS, **{**bounds, "after": page.next})
            yield from page.rows
