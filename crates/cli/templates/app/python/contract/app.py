"""What is left to do."""

from typing import Any

from althing import U32, Contract, call, ensure, people, query
from althing.tables import Table

ITEMS_MAX = 100
TEXT_CHARS_MAX = 200


class List(Contract):
    items = Table("items", columns={"id": "integer", "text": "text", "by": "text"}, key="id")

    @call
    def add(self, text: str) -> int:
        """Adds an item, and gives its id."""
        ensure(0 < len(text) <= TEXT_CHARS_MAX, f"Write 1 to {TEXT_CHARS_MAX} characters.")
        ensure(len(self.open()) < ITEMS_MAX, "The list is full; finish something first.", "full")
        person = people.caller()
        return int(self.items.insert({"text": text, "by": person.name if person else "a program"})["id"])

    @call
    def finish(self, id: U32) -> bool:
        """Takes an item off the list."""
        return self.items.delete(id)

    @query
    def open(self) -> list[dict[str, Any]]:
        """What is left to do."""
        return self.items.page(limit=ITEMS_MAX).rows
