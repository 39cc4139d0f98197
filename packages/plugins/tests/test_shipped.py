"""What holds for every plugin in this folder."""

import ast
import re
import sys
import unittest
from types import ModuleType
from unittest.mock import Mock, patch

from althing.plugin import Denied, Fault, NoAnswer, Reading
from althing.plugin._program import Program
from althing.plugin.testing import FakeBoard

from tests import PLUGINS, plugin

SOURCES = {path.stem: path.read_text(encoding="utf-8") for path in PLUGINS.glob("*.py")}
WORLDS = {
    "aht20": "driver-plugin",
    "apa102": "display-plugin",
    "bme680": "bme680-plugin",
    "bmp280": "driver-plugin",
    "dashboard": "dashboard-plugin",
    "dht22": "dht22-plugin",
    "oled": "oled-plugin",
    "pi-monitor": "pi-monitor-plugin",
}


class Shipped(unittest.TestCase):
    def test_each_plugin_names_its_world(self) -> None:
        self.assertEqual({name: Program(text).world for name, text in SOURCES.items()}, WORLDS)

    def test_the_interpreter_has_what_they_import(self) -> None:
        there = {"althing.plugin", *plugin("python/app").Python.modules}
        for name, text in SOURCES.items():
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.ImportFrom):
                    self.assertIn((node.module or "").removesuffix(".abc"), there, name)
                elif isinstance(node, ast.Import):
                    self.assertLessEqual({alias.name for alias in node.names}, there, name)

    def test_without_devices_every_reading_is_bad_and_says_why(self) -> None:
        for name, text in SOURCES.items():
            program = Program(text)
            if program.kinds[0].name != "driver":
                continue
            with FakeBoard() as board:
                missing: Fault = NoAnswer()
                board.cpu_temperature = board.load = board.memory = board.uptime = missing
                board.edges[4] = []
                readings = program.poll()
            self.assertTrue(readings)
            for reading in readings:
                self.assertEqual((reading.value, reading.quality), (None, "bad"), name)
                self.assertRegex(reading.reason, "no (device|sensor) answers")

    def test_a_denied_led_or_fan_changes_no_reading(self) -> None:
        for name in ("bme680", "dht22", "pi-monitor"):
            with FakeBoard() as board:
                expected = Program(SOURCES[name]).poll()
                denied = Mock(side_effect=Denied("no permission"))
                with patch.multiple(board, leds_set=denied, fan_set=denied):
                    self.assertEqual(Program(SOURCES[name]).poll(), expected, name)
                denied.assert_called()

    def test_names_and_units_do_not_depend_on_success(self) -> None:
        with FakeBoard() as board:
            monitor = Program(SOURCES["pi-monitor"])
            before = series(monitor.poll())
            board.uptime = NoAnswer()
            self.assertEqual(series(monitor.poll()), before)


def series(readings: list[Reading]) -> list[tuple[str, str]]:
    return [(reading.name, reading.unit) for reading in readings]


class Documented(unittest.TestCase):
    def test_the_examples_of_the_docs_work(self) -> None:
        page = PLUGINS.parents[1] / "docs/guides/sensors/writing-plugins.md"
        text = page.read_text(encoding="utf-8")
        driver, test = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
        thermometer = ModuleType("thermometer")
        exec(driver, vars(thermometer))  # noqa: S102
        with patch.dict(sys.modules, thermometer=thermometer):
            exec(test, {})  # noqa: S102
