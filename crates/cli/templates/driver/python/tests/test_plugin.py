"""The driver on a simulated board. These tests need no node."""

import importlib
import unittest
from dataclasses import dataclass

from althing.plugin.testing import FakeBoard

import plugin


@dataclass
class Aht20:
    """The sensor, as the bus sees it."""

    celsius: float
    status: int = 0x18

    def write(self, data: bytes) -> None:
        assert data == b"\xac\x33\x00"

    def read(self, count: int) -> bytes:
        raw = round((self.celsius + 50) / 200 * (1 << 20))
        return (bytes([self.status]) + raw.to_bytes(5))[:count]


class Driver(unittest.TestCase):
    def setUp(self) -> None:
        # Each test begins with a fresh `state`.
        importlib.reload(plugin)
        self.board = self.enterContext(FakeBoard())

    def test_the_lowest_temperature_stays(self) -> None:
        for celsius in (4.5, -2.25, 3.0):
            self.board.devices[0x38] = Aht20(celsius)
            values = {reading.name: reading.value for reading in plugin.poll()}
        self.assertEqual((values["temperature"], values["lowest"], values["count"]), (3, -2.25, 3))

    def test_a_missing_sensor_gives_a_reason_and_no_number(self) -> None:
        [reading] = plugin.poll()
        self.assertEqual((reading.value, reading.reason), (None, "no device answers"))

    def test_a_busy_sensor_does_not_count(self) -> None:
        self.board.devices[0x38] = Aht20(-50, status=0x98)
        self.assertEqual(plugin.poll()[0].quality, "bad")
        self.assertEqual(plugin.state["count"], 0)
