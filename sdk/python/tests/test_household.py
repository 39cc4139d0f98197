"""Schedules, readings, notices and devices against the mock."""

import unittest

from althing.extension import Error, Event, Extension, Firing, Reading
from althing.extension._life import Other, Published, event_of
from althing.extension.testing import MockHost


class Household(Extension):
    def on_schedule(self, firing: Firing) -> None:
        self.client.notify("phone", firing.name, firing.id)

    def on_reading(self, reading: Reading) -> None:
        self.client.demand("heater/power", "on" if reading.quality == "good" else None)

    def on_event(self, event: Event) -> None:
        if isinstance(event, Published | Other):
            self.client.publish_mqtt("display", event.topic)


class HouseholdTest(unittest.TestCase):
    def test_each_kind_of_event_reaches_only_its_own_handler(self) -> None:
        host = MockHost()
        household = host.start(Household)
        host.emit(event_of("reading", '{"series": "a/b/c", "value": 1, "time_us": 2, "node": "a"}'))
        host.measure("a/b/c", None)
        host.emit_from_contract("prices", "priced")
        host.settle(household)
        self.assertEqual([demand["state"] for demand in host.demands], ["on", None])
        message = {"topic": "display", "payload": "program:prices/priced"}
        self.assertEqual(host.mqtt_messages, [message])

    def test_denied_notice_is_not_recorded_and_its_firing_is_delivered_again(self) -> None:
        host = MockHost()
        household = host.start(Household)
        host.fire("daily", 7)
        host.deny("action:alarm.*")
        self.assertRaises(Error, host.settle, household)
        host.allow("action:alarm.*")
        host.settle(household)
        notice = {"webhook": "phone", "text": "daily", "idempotency_key": "daily-7"}
        self.assertEqual(host.notices, [notice])
