"""The display, the strip and the page."""

import json
import unittest
from typing import Any

from althing.plugin import Measured, NoAnswer
from althing.plugin.testing import FakeBoard

from tests import plugin


def measured(name: str, value: float | None, unit: str = "°C", **more: Any) -> Measured:
    return Measured("kitchen", "bme680", name, value, unit, **more)


class Ssd1306:
    """The memory of the display, as its data sheet says that messages change it."""

    def __init__(self) -> None:
        self.pixels = bytearray(1024)
        self.on = False
        self.received = 0
        self._window = (0, 127, 0, 7)
        self._at = (0, 0)

    def write(self, data: bytes) -> None:
        if data[0] == 0x40:
            self.received += len(data) - 1
            for byte in data[1:]:
                self._put(byte)
        elif data[1] == 0x21:
            first, last, row, last_row = data[2], data[3], data[5], data[6]
            self._window, self._at = (first, last, row, last_row), (first, row)
        elif data[-1] == 0xAF:
            self.on = True

    def read(self, count: int) -> bytes:
        raise AssertionError("nobody reads the display")

    def _put(self, byte: int) -> None:
        column, row = self._at
        self.pixels[row * 128 + column] = byte
        first, last, _, _ = self._window
        self._at = (column + 1, row) if column < last else (first, row + 1)


class Oled(unittest.TestCase):
    def setUp(self) -> None:
        self.plugin = plugin("oled")
        self.board = self.enterContext(FakeBoard())
        self.board.devices[0x3C] = self.display = Ssd1306()

    def test_only_what_changed_is_sent(self) -> None:
        self.plugin.update([measured("temperature", 21.4)])
        self.assertTrue(self.display.on)
        self.assertEqual(self.display.received, 1024)
        self.plugin.update([measured("temperature", 21.4)])
        self.assertEqual(self.display.received, 1024)
        self.plugin.update([measured("temperature", 21.5)])
        self.assertLessEqual(self.display.received, 1024 + 5)
        lines = ["kitchen bme680", "temperature    21.5°C"]
        self.assertEqual(self.display.pixels, self.plugin.draw(lines))

    def test_any_frame_becomes_any_other_in_one_run(self) -> None:
        # Changes as far apart as can be without being sent together.
        old, new = bytes(1024), bytes(at % 9 == 0 for at in range(1024))
        steps = list(self.plugin.steps(old, new))
        self.assertLessEqual(len(steps), 256)
        for step in steps:
            self.display.write(step.data)
        self.assertEqual(self.display.pixels, new)

    def test_plugins_take_turns_and_long_ones_have_several_screens(self) -> None:
        readings = [measured(f"value-{n}", n) for n in range(9)]
        readings.append(Measured("kitchen", "dht22", "humidity", None))
        screens = list(self.plugin.layout(readings))
        self.assertEqual([len(screen) for screen in screens], [8, 3, 2])
        self.assertEqual(screens[2], ["kitchen dht22", "humidity       failed"])
        for screen in screens:
            self.plugin.update(readings)
            self.assertEqual(self.display.pixels, self.plugin.draw(screen))

    def test_lines_fit(self) -> None:
        for one, text in [
            (measured("a-name-that-is-too-long", 21.4), "a-name-that-is 21.4°C"),
            (measured("gas", 123_456.7, "Ω"), "gas           123457Ω"),
            (measured("temperature", 21.4, stale=True), "temperature    silent"),
        ]:
            self.assertEqual(self.plugin.line(one), text)
        self.assertEqual(len(self.plugin.draw([self.plugin.line(measured("a", 1e300))] * 8)), 1024)

    def test_a_display_that_comes_back_gets_everything(self) -> None:
        self.plugin.update([])
        self.board.devices[0x3C] = NoAnswer()
        self.plugin.update([])
        self.plugin.update([])
        self.assertEqual(len(self.board.lines), 1)
        self.assertIn("no device answers", self.board.lines[0][1])
        self.board.devices[0x3C] = display = Ssd1306()
        self.plugin.update([])
        self.assertEqual(
            (display.on, display.pixels), (True, self.plugin.draw(["No readings yet"]))
        )

    def test_every_glyph_is_another(self) -> None:
        self.assertEqual(len(set(self.plugin.GLYPHS.values())), len(self.plugin.CHARS))


class Apa102(unittest.TestCase):
    def test_each_temperature_has_a_colour(self) -> None:
        with FakeBoard() as board:
            plugin("apa102").update(
                [
                    measured("cold", 10),
                    measured("humidity", 50, "%"),
                    measured("mild", 22.5),
                    measured("hot", 35),
                    measured("failed", None),
                    measured("old", 20, stale=True),
                ]
            )
        off = "e4000000"
        leds = ["e4ff0000", "e400ff00", "e40000ff"] + [off] * 5
        self.assertEqual(board.spi[0].hex(), "00000000" + "".join(leds) + "0000000000")


class Dashboard(unittest.TestCase):
    def render(self, *readings: dict[str, Any]) -> str:
        common = {"node": "kitchen", "plugin": "bme680", "name": "t", "value": 1.0, "unit": "°C"}
        text = json.dumps(
            {"node": "kitchen", "now_us": 1, "readings": [common | r for r in readings]}
        )
        return str(plugin("dashboard").render(text))

    def test_values_and_what_is_odd_about_them(self) -> None:
        html = self.render(
            {"value": 21.43},
            {"value": 1013.2, "unit": "hPa", "simulated": True, "stale": True},
            {"value": None, "quality": "bad", "reason": "no device answers"},
        )
        self.assertEqual(html.count("<h2>"), 1)
        for part in ["21.4 °C<", "1,013 hPa<", "silent, simulated", "–<small>no device answers"]:
            self.assertIn(part, html)
        self.assertIn("no readings yet", self.render())

    def test_all_text_is_escaped(self) -> None:
        hostile = "<script>alert('x')</script>&\""
        for field in ("node", "plugin", "name", "unit", "reason"):
            html = self.render({field: hostile})
            self.assertNotIn("<script", html)
            self.assertIn("&lt;script&gt;alert(&#x27;x&#x27;)&lt;/script&gt;&amp;&quot;", html)
