"""The tables and migration steps of the test realm."""

import unittest
from typing import Any

from althing import Contract, call, ensure, migration, query
from althing.tables import Page, Table
from althing.testing import Error, Realm


class Notes(Contract):
    notes = Table(
        "notes",
        columns={"id": "integer", "day": "integer", "title": "text?"},
        key="id",
        indexes={"by_day": "day"},
        unique={"by_title": "title"},
    )

    @call
    def add(self, row: Any) -> None:
        self.notes.insert(row)

    @query
    def page(self, after: str | None) -> Page:
        return self.notes.page("by_day", from_=9, below=30, reverse=True, after=after, limit=2)

    def migrate(self, from_version: str) -> None:
        page = self.notes.page(after=migration.cursor(), limit=1)
        for row in page.rows:
            ensure(row["day"] < 100, "day: is too late")
            self.notes.update(row["id"], day=row["day"] * 10)
        migration.continue_at(page.next)


def with_days(*days: int) -> Realm:
    realm = Realm(Notes)
    for day in days:
        realm.call("add", row={"day": day})
    return realm


class Tables(unittest.TestCase):
    def test_a_range_is_paged_in_the_order_of_its_index(self) -> None:
        realm = with_days(10, 9, 30, 9)
        first = realm.query("page", after=None)
        second = realm.query("page", after=first["next"])
        ids = [[row["id"] for row in page["rows"]] for page in (first, second)]
        self.assertEqual((ids, second["next"]), ([[1, 4], [2]], None))

    def test_a_row_that_breaks_the_declaration_is_refused(self) -> None:
        realm = with_days()
        realm.call("add", row={"day": 1, "title": "a"})
        for row, code in [
            ({"id": 1, "day": 1}, "conflict"),
            ({"day": 1, "title": "a"}, "conflict"),
            ({"day": "1"}, "invalid"),
            ({"day": 1, "titel": "b"}, "invalid"),
        ]:
            with self.assertRaises(Error) as raised:
                realm.call("add", row=row)
            self.assertEqual(raised.exception.code, code)
        self.assertEqual(len(realm.rows("notes")), 1)

    def test_a_failed_step_undoes_the_steps_before_it(self) -> None:
        realm = with_days(1, 20)
        realm.migrate("1")
        with self.assertRaisesRegex(Error, "too late"):
            realm.migrate("2")
        self.assertEqual([row["day"] for row in realm.rows("notes")], [10, 200])
