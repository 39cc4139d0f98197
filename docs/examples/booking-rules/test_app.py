import unittest

from althing.testing import Error, Realm

from app import Rules

DAY_S = 86_400


class Bookings(unittest.TestCase):
    def setUp(self) -> None:
        """Ada books the laser for an hour, tomorrow."""
        self.realm = Realm(Rules)
        start = self.realm.context.timestamp_us // 60_000_000 + 24 * 60
        self.slot = {"machine": "laser", "start": start, "end": start + 60}
        self.realm.sign_in("ada")
        self.realm.call("book", **self.slot)

    def refusal(self, method: str, **args: object) -> Error:
        with self.assertRaises(Error) as raised:
            self.realm.call(method, **args)
        return raised.exception

    def test_a_declined_card_frees_the_slot(self) -> None:
        error = self.refusal("book", **self.slot)
        self.assertEqual((error.code, error.data), ("taken", {"until": self.slot["end"]}))
        self.assertEqual(self.realm.jobs["charge/1"]["arguments"], {"member": "ada", "euros": 15})
        self.realm.end_job("charge/1", {"paid": False})
        self.assertEqual(self.realm.call("book", **self.slot), 2)

    def test_a_paid_booking_has_one_reminder(self) -> None:
        self.realm.end_job("charge/1", {"paid": True})
        self.assertEqual(len(self.realm.events), 0)
        self.realm.advance(2 * DAY_S)
        self.assertEqual(len(self.realm.events), 1)

    def test_an_admin_cancels_a_booking_with_its_reminder(self) -> None:
        self.realm.end_job("charge/1", {"paid": True})
        self.realm.sign_in("bob")
        self.assertEqual(self.refusal("cancel", id=1).code, "forbidden")
        self.realm.sign_in("eve", roles=["admin"])
        self.realm.call("cancel", id=1)
        self.realm.advance(2 * DAY_S)
        self.assertEqual((self.realm.rows("bookings"), self.realm.events), ([], []))
