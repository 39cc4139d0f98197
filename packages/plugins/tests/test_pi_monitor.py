"""How the machine is."""

import unittest

from althing.plugin import Absent, Fault, Reading, system
from althing.plugin.testing import FakeBoard

from tests import plugin

GREEN, YELLOW, RED, UNKNOWN = (0, 64, 0), (64, 32, 0), (64, 0, 0), (16, 0, 16)


class PiMonitor(unittest.TestCase):
    def test_the_worst_value_gives_the_colour(self) -> None:
        for temperature, load, free, colour in [
            (45.0, 0.5, 75, GREEN),
            (65.0, 0.5, 75, YELLOW),
            (45.0, 8.0, 75, RED),
            (45.0, 4.0, 5, RED),
        ]:
            with FakeBoard() as board:
                board.cpu_temperature, board.load = temperature, load
                board.memory = system.Memory(total_bytes=100, available_bytes=free)
                readings = plugin("pi-monitor").poll()
            expected = [
                Reading("cpu-temperature", temperature, "°C"),
                Reading("load", load),
                Reading("memory", 100 - free, "%"),
                Reading("uptime", 3_600, "s"),
            ]
            self.assertEqual((readings, board.leds), (expected, {0: colour}))

    def test_one_value_that_is_missing_does_not_hide_the_others(self) -> None:
        with FakeBoard() as board:
            board.cpu_temperature = Absent("the machine has no thermometer")
            board.memory = system.Memory(0, 0)
            readings = plugin("pi-monitor").poll()
        self.assertEqual([reading.value for reading in readings], [None, 0.5, None, 3_600])
        self.assertEqual(readings[0].reason, "the machine has no thermometer")
        self.assertEqual(board.leds, {0: GREEN})

    def test_the_fan_follows_the_temperature(self) -> None:
        cases: list[tuple[float | Fault, float]]
        cases = [(40.0, 0), (60.0, 0.5), (90.0, 1), (Absent("none"), 1)]
        for temperature, speed in cases:
            with FakeBoard() as board:
                board.cpu_temperature = temperature
                plugin("pi-monitor").poll()
            self.assertEqual(board.fan_speed, speed)
