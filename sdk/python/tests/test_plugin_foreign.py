"""Plugins that were written for the WASI Python Host, against the bindings of componentize-py."""

import json
import struct
import sys
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import call, patch

from althing.plugin import (
    Broken,
    Denied,
    Measured,
    NoAnswer,
    buzzer_controller,
    gpio,
    gpio_provider,
    led_controller,
    system_info,
)
from althing.plugin._program import Program
from althing.plugin.check import mistakes
from althing.plugin.testing import FakeBoard, Registers, load

PAGE = "docs/if-you-come-from.md"

GREENHOUSE = """
from componentize_py_types import Err
from wit_world.exports import Dht22Logic
from wit_world.exports.dht22_logic import Dht22Reading
from wit_world.imports import buzzer_controller, gpio_provider, led_controller

PINS = {"Bed 1": 4, "Bed 2": 5}
state = "growing"

def update(celsius):
    led_controller.set_led(1, 0, 0, 90 if celsius < 5 else 0)
    if celsius < 0:
        buzzer_controller.buzz(40)

class Dht22Logic(Dht22Logic):
    def poll(self) -> list[Dht22Reading]:
        beds = []
        for bed, pin in PINS.items():
            try:
                celsius, percent = gpio_provider.read_dht22(pin)
            except Err as error:
                self.complaint = error.value
                continue
            update(celsius)
            beds.append(Dht22Reading(bed, celsius, percent, gpio_provider.get_timestamp_ms()))
        return beds
"""

WORKSHOP = """
import wit_world.exports.bme680_logic as records
import wit_world

class Bme680Logic(wit_world.exports.Bme680Logic):
    def poll(self):
        values = wit_world.imports.gpio_provider.read_bme680(0x76)
        return [records.Bme680Reading("workshop", *values, 25, 1, 0)]
"""

MACHINE = """
from wit_world import exports
from wit_world.exports.pi_monitor_logic import PiStats
from wit_world.imports import *

class PiMonitorLogic(exports.PiMonitorLogic):
    def poll(self):
        used, total = system_info.get_memory_usage()
        heat, busy = gpio_provider.get_cpu_temp(), system_info.get_cpu_usage()
        return PiStats(heat, busy, used, total, system_info.get_uptime(), 0)
"""

SCREEN = """
from wit_world.exports import DashboardLogic, OledLogic
from wit_world.imports import uart

class OledLogic(OledLogic):
    def update(self, sensor_data):
        uart.write(sensor_data.encode())
"""

PAGE_PLUGIN = """
from wit_world.exports import DashboardLogic

class DashboardLogic(DashboardLogic):
    def render(self, sensor_data):
        return sensor_data
"""

MEASURED = [
    Measured("pi", "dht22", "temperature", 21.5, "°C"),
    Measured("pi", "dht22", "humidity", None, "%", "bad", "no answer"),
    Measured("pi", "bme680", "gas", 52_500.0, "Ω"),
    Measured("pi", "bme680", "iaq", 25.0),
    Measured("pi", "bme680", "pressure", 990.0, "hPa", stale=True),
    Measured("pi", "pi-monitor", "cpu-temperature", 48.5, "°C"),
    Measured("pi", "cellar", "level", 0.5, "m"),
]
SENSOR_DATA = json.dumps(
    {
        "dht22": {"temperature": 21.5},
        "bme680": {"gas_resistance": 52.5, "iaq_score": 25},
        "pi": {"cpu_temp": 48.5},
        "cellar": {"level": 0.5},
    }
)


def bme680():
    """A chip at 26.69 °C, 42.4 % and 987.12 hPa."""
    first = (26469, 3, 36673, -10515, 88, 7310, -129, 46, 30, -3177, -2379, 30)
    second = (64, 84, 42, 0, 45, 20, 120, -100, 26041, -24754, -30, 18)
    return Registers(
        {
            0x00: bytes.fromhex("3000100000"),
            0x1D: bytes.fromhex("8000 564cd0 7a5f80 4a4b 000000 8035"),
            0x8A: struct.pack("<hbxHhbxhhbbxxhhB", *first),
            0xD0: b"\x61",
            0xE1: struct.pack("<BBBbbbBbHhbb", *second),
        }
    )


def values(readings):
    return {reading.name: (reading.value, reading.unit) for reading in readings}


class OnABoard(unittest.TestCase):
    def setUp(self):
        self.board = self.enterContext(FakeBoard())


class Drivers(OnABoard):
    def test_a_record_becomes_readings_with_its_time(self):
        self.board.dht22s = {4: gpio.Climate(-1.5, 80.0), 5: NoAnswer()}
        program = Program(GREENHOUSE)
        with patch("time.time_ns", return_value=1_790_000_000_123_456_789):
            readings = program.poll()
        self.assertEqual(values(readings), {"temperature": (-1.5, "°C"), "humidity": (80, "%")})
        self.assertEqual({reading.time_us for reading in readings}, {1_790_000_000_123_000})
        self.assertEqual((self.board.leds[1], self.board.beeps), ((0, 0, 90), [(2_000, 40)]))
        self.assertEqual(program._owner.complaint, "no device answers")

    def test_its_helpers_and_variables_are_not_taken_for_ours(self):
        program = Program(GREENHOUSE)
        self.assertEqual(([kind.name for kind in program.kinds], program.save()), (["driver"], ""))

    def test_two_sensors_stay_apart_when_one_fails(self):
        self.board.dht22s = {4: gpio.Climate(10, 50), 5: gpio.Climate(20, 60)}
        program = Program(GREENHOUSE)
        self.assertEqual(values(program.poll())["bed-1-temperature"], (10, "°C"))
        self.board.dht22s[4] = NoAnswer()
        expected = {"bed-2-temperature": (20, "°C"), "bed-2-humidity": (60, "%")}
        self.assertEqual(values(program.poll()), expected)

    def test_a_bme680_is_read_at_the_given_address(self):
        self.board.devices[0x76] = chip = bme680()
        readings = values(Program(WORKSHOP).poll())
        ohms, unit = readings.pop("gas")
        self.assertEqual((round(ohms, -4), unit), (250_000, "Ω"))
        expected = {
            "temperature": (26.69, "°C"),
            "humidity": (42.4, "%"),
            "pressure": (987.12, "hPa"),
            "iaq": (25, ""),
            "iaq-accuracy": (1, ""),
        }
        self.assertEqual(readings, expected)
        self.assertEqual(gpio_provider.read_bme680(0x76)[3], ohms / 1_000)
        chip.values[0x2B] = 0x25
        self.assertRaisesRegex(Broken, "heater", gpio_provider.read_bme680, 0x76)

    def test_a_monitor_returns_one_record(self):
        readings = Program(MACHINE).poll()
        expected = {
            "cpu-temperature": (45, "°C"),
            "cpu-usage": (12.5, "%"),
            "memory-used": (1_024, "MiB"),
            "memory-total": (4_096, "MiB"),
            "uptime": (3_600, "s"),
        }
        self.assertEqual(values(readings), expected)
        self.assertEqual([it.name for it in readings if it.quality != "good"], ["cpu-usage"])
        self.assertEqual({reading.time_us for reading in readings}, {None})

    def test_a_field_that_is_no_number_gives_no_value(self):
        self.board.cpu_temperature = float("nan")
        self.assertEqual(Program(MACHINE).poll()[0].quality, "bad")
        with self.assertRaisesRegex(TypeError, "PiStats.cpu_temp must be a number, not 'hot'"):
            Program(MACHINE.replace("(heat,", "('hot',")).poll()


class Outputs(OnABoard):
    def test_a_display_gets_json_by_plugin(self):
        Program(SCREEN).update(MEASURED)
        self.assertEqual(self.board.sent.decode(), SENSOR_DATA)

    def test_a_page_gets_the_same(self):
        program = Program(PAGE_PLUGIN)
        text = json.dumps({"readings": [reading._asdict() for reading in MEASURED]})
        self.assertEqual((program.render(text), program.world), (SENSOR_DATA, "page-plugin"))

    def test_a_class_without_these_imports_gets_our_values(self):
        program = Program("class DashboardLogic:\n    def render(self, text): return text")
        self.assertEqual(program.render("ours"), "ours")

    def test_leds(self):
        led_controller.set_all(1, 1, 1)
        led_controller.set_two(2, 0, 0, 3, 0, 0)
        self.assertEqual([self.board.leds[index].red for index in range(3)], [2, 3, 1])
        led_controller.clear()
        self.assertEqual(self.board.leds, {})

    def test_beeps_have_pauses_and_a_denied_buzzer_costs_no_time(self):
        with patch("time.sleep") as sleep:
            buzzer_controller.beep(3, 100, 50)
            with patch.object(self.board, "buzzer_beep", side_effect=Denied("no permission")):
                buzzer_controller.beep(3, 100, 50)
        self.assertEqual(self.board.beeps, [(2_000, 100)] * 3)
        self.assertEqual(sleep.mock_calls, [call(0.15)] * 2)


class Loading(unittest.TestCase):
    def test_the_check_accepts_them(self):
        for source in (GREENHOUSE, WORKSHOP, MACHINE, SCREEN, PAGE_PLUGIN):
            self.assertEqual(mistakes(source), [])

    def test_a_unit_test_can_load_one(self):
        with TemporaryDirectory() as folder, FakeBoard():
            file = Path(folder, "plugin.py")
            file.write_text(MACHINE)
            self.assertEqual(load(file).poll()[0].value, 45)

    def test_the_bindings_of_the_interpreter_stay_in_place(self):
        own = object()
        with patch.dict(sys.modules, wit_world=own):
            Program(GREENHOUSE)
            self.assertIs(sys.modules["wit_world"], own)

    def test_the_build_and_the_node_refuse_an_import_that_is_not_offered(self):
        for line, words in [
            ("from wit_world.imports import camera", "wit_world.imports has no `camera`"),
            ("import wit_world.imports.gpio", "wit_world.imports has no `gpio`"),
            ("from wit_world.exports import SensorLogic", "it offers Bme680Logic, "),
            ("from wit_world.exports.dht22_logic import Reading", "it offers Dht22Reading;"),
            ("from wit_world.imports.i2c import transfer, scan", "has no `scan`"),
        ]:
            source = f"{line}\n{PAGE_PLUGIN}"
            with self.subTest(line), self.assertRaises(ImportError) as caught:
                Program(source)
            self.assertIn(words, str(caught.exception))
            self.assertIn(PAGE, str(caught.exception))
            self.assertEqual(mistakes(source), [f"plugin.py, line 1: {caught.exception}"])

    def test_a_function_that_is_not_offered_names_the_page(self):
        with self.assertRaisesRegex(AttributeError, f"has no `set_fan` here.*{PAGE}"):
            Program("from wit_world.imports import gpio_provider\ngpio_provider.set_fan(True)")
        for module in (buzzer_controller, gpio_provider, led_controller, system_info):
            self.assertRaisesRegex(AttributeError, PAGE, getattr, module, "set_fan")

    def test_another_shape_of_class_names_the_page(self):
        renamed = PAGE_PLUGIN.replace("class DashboardLogic", "class Page")
        for source in (renamed, PAGE_PLUGIN.replace("self,", "self, celsius,")):
            self.assertRaisesRegex(TypeError, PAGE, Program, source)
        self.assertIn(PAGE, mistakes(renamed)[0])


if __name__ == "__main__":
    unittest.main()
