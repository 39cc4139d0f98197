"""The driver of the BME680, and what it makes of the air."""

import json
import struct
import unittest
from typing import Any
from unittest.mock import patch

from althing.plugin import Denied, NoAnswer, Reading
from althing.plugin.testing import FakeBoard, Registers

from tests import plugin

GREEN, YELLOW, RED, UNKNOWN = (0, 64, 0), (64, 32, 0), (64, 0, 0), (16, 0, 16)


def bme680(gas: bytes = b"\x80\x35") -> Registers:
    """A sensor with the calibration and the raw values in the tests of pimoroni/bme680-python."""
    first = (26469, 3, 36673, -10515, 88, 7310, -129, 46, 30, -3177, -2379, 30)
    second = (1029 >> 4, (1029 & 15) << 4 | 676 & 15, 676 >> 4, 0, 45, 20, 120, -100)
    results = (353485 << 4).to_bytes(3) + (501240 << 4).to_bytes(3) + (19019).to_bytes(2)
    return Registers(
        {
            0x00: struct.pack("<bxBxb", 48, 1 << 4, 0),
            0x1D: b"\x80\x00" + results,
            0x2A: gas,
            0x8A: struct.pack("<hbxHhbxhhbbxxhhB", *first),
            0xD0: b"\x61",
            0xE1: struct.pack("<BBBbbbBbHhbb", *second, 26041, -24754, -30, 18),
        }
    )


class Bme680(unittest.TestCase):
    def setUp(self) -> None:
        self.plugin = plugin("bme680")
        self.now = 1_790_000_000.0
        self.board = self.enterContext(FakeBoard())
        self.board.devices[0x77] = self.device = bme680()
        self.enterContext(patch.object(self.plugin.time, "time", lambda: self.now))

    def poll(self, times: int = 1, pause_s: float = 5) -> dict[str, Reading]:
        readings: list[Reading] = []
        for _ in range(times):
            self.now += pause_s
            readings = self.plugin.poll()
        return {reading.name: reading for reading in readings}

    def foul(self, halvings: int) -> None:
        """Halves the resistance of the clean air so many times."""
        self.device.values[0x2B] = 0x30 | 5 + halvings

    def test_values_of_a_real_sensor(self) -> None:
        readings = self.poll()
        values = [readings[name].value for name in ("temperature", "pressure", "humidity")]
        self.assertEqual(values, [26.69, 987.12, 42.4])
        # The heater's setting, and how long it heats: 37 times 4 ms.
        self.assertIn(bytes([0x5A, 106]), self.device.writes)
        self.assertIn(bytes([0x64, 0x65]), self.device.writes)
        self.assertGreater(self.board.waited_ms, 148)

    def test_the_sensor_burns_in_before_the_air_has_an_index(self) -> None:
        readings = self.poll(60)
        self.assertEqual((readings["iaq"].value, readings["gas"].quality), (None, "uncertain"))
        self.assertEqual(
            (readings["iaq"].reason, self.board.leds[2]), ("the sensor warms up", UNKNOWN)
        )
        readings = self.poll(2)
        self.assertEqual((readings["iaq"].value, readings["gas"].quality), (0, "good"))
        self.assertEqual((readings["iaq"].quality, self.board.leds[2]), ("uncertain", GREEN))
        readings = self.poll(4 * 720)
        self.assertEqual(readings["iaq"].quality, "good")

    def test_a_pause_or_another_clock_starts_the_burn_in_anew(self) -> None:
        for pause_s in (3_600, -3_600):
            self.assertEqual(self.poll(62)["iaq"].value, 0)
            self.assertIsNone(self.poll(1, pause_s)["iaq"].value)

    def test_the_alarm_sounds_once_and_ends_later_than_it_starts(self) -> None:
        self.poll(62)
        seen = []
        for halvings in (0, 1, 2, 3, 2, 3, 1, 2):
            self.foul(halvings)
            iaq = self.poll()["iaq"].value
            self.assertAlmostEqual(iaq or 0, 100 * halvings, delta=3)
            seen.append(self.board.leds[2])
        self.assertEqual(seen, [GREEN, YELLOW, YELLOW, RED, RED, RED, YELLOW, YELLOW])
        self.assertEqual(self.board.beeps, [(2_000, 800)])
        self.assertEqual([level for level, _ in self.board.lines], ["warn", "info"])

    def test_a_denied_buzzer_costs_no_reading(self) -> None:
        self.poll(62)
        self.foul(3)
        with patch.object(self.board, "buzzer_beep", side_effect=Denied("no permission")) as beep:
            self.assertAlmostEqual(self.poll()["iaq"].value or 0, 300, delta=3)
        beep.assert_called_once()

    def test_the_baseline_follows_the_cleanest_air(self) -> None:
        self.foul(1)
        self.poll(62)
        before = self.plugin.state["baseline"]
        self.foul(0)
        self.poll(1_000)
        self.assertAlmostEqual(self.plugin.state["baseline"] / before, 2, delta=0.05)

    def test_a_new_instance_goes_on_with_the_state(self) -> None:
        self.poll(62)
        kept: dict[str, Any] = json.loads(json.dumps(self.plugin.state))
        self.foul(2)
        self.setUp()
        self.foul(2)
        self.now += 62 * 5
        self.plugin.state.update(kept)
        self.assertAlmostEqual(self.poll()["iaq"].value or 0, 200, delta=3)

    def test_what_is_no_measurement_gives_no_number(self) -> None:
        for register, value, words in [
            (0x1D, 0, "not measured in time"),
            (0xD0, 0x58, "id 0x58, which is no BME680"),
            (0x22, 0xFF, "it cannot measure"),
        ]:
            self.board.devices[0x77] = device = bme680()
            device.values[register] = value
            for reading in self.poll().values():
                self.assertEqual((reading.value, reading.quality), (None, "bad"))
                self.assertIn(words, reading.reason)
        self.board.devices[0x77] = NoAnswer()
        self.assertEqual(self.poll()["gas"].reason, "no device answers")
        self.assertEqual(self.board.leds[2], UNKNOWN)

    def test_without_a_hot_heater_only_the_air_is_unknown(self) -> None:
        for status in (0x25, 0x15):
            self.device.values[0x2B] = status
            readings = self.poll()
            self.assertEqual(readings["temperature"].value, 26.69)
            self.assertIsNone(readings["gas"].value)
            self.assertIn("heater", readings["iaq"].reason)
