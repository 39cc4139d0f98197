"""Drivers of sensors that give temperature, humidity and pressure."""

import struct
import unittest

from althing.plugin import Broken, gpio
from althing.plugin.testing import FakeBoard, Registers

from tests import plugin


def bmp280(raw_temperature: int, raw_pressure: int, chip: int = 0x58) -> Registers:
    """A BMP280 with the calibration of the example in its data sheet."""
    words = (27504, 26435, -1000, 36477, -10685, 3024, 2855, 140, -7, 15500, -14600, 6000)
    values = (raw_pressure << 4).to_bytes(3) + (raw_temperature << 4).to_bytes(3)
    calibration = struct.pack("<HhhHhhhhhhhh", *words)
    return Registers({0xD0: bytes([chip]), 0x88: calibration, 0xF7: values})


class Bmp280(unittest.TestCase):
    def read(self, device: Registers) -> tuple[list[float | None], str]:
        with FakeBoard() as board:
            board.devices[0x76] = device
            readings = plugin("bmp280").poll()
        return [reading.value for reading in readings], readings[0].reason

    def test_the_example_of_the_data_sheet(self) -> None:
        for chip in (0x58, 0x60):
            self.assertEqual(self.read(bmp280(519888, 415148, chip))[0], [25.08, 1006.53])

    def test_what_is_no_measurement_gives_no_number(self) -> None:
        busy = bmp280(519888, 415148)
        busy.values[0xF3] = 0x08
        empty = Registers({0xD0: b"\x58", 0xF7: b"\x60\x00\x00\x70\x00\x00"})
        for device, words in [
            (busy, "not measured in time"),
            (bmp280(0x80000, 415148), "not measured in time"),
            (bmp280(519888, 415148, 0x61), "id 0x61, which is no BMP280"),
            (bmp280(0xFFFFF, 0xFFFFF), "it cannot measure"),
            (empty, "no calibration"),
        ]:
            with self.subTest(words):
                values, reason = self.read(device)
                self.assertEqual(values, [None, None])
                self.assertIn(words, reason)


class Aht20Device:
    """Answers what a real sensor has sent."""

    def __init__(self, answer: bytes, status: int = 0x1C) -> None:
        self.answer = answer
        self.status = status
        self.writes: list[bytes] = []

    def write(self, data: bytes) -> None:
        self.writes.append(data)
        if data == b"\xbe\x08\x00":
            self.status |= 0x08

    def read(self, count: int) -> bytes:
        return bytes([self.status]) if count == 1 else self.answer[:count]


class Aht20(unittest.TestCase):
    ANSWER = bytes.fromhex("1C65B425CD26C6")

    def read(self, device: Aht20Device) -> tuple[list[float | None], str]:
        with FakeBoard() as board:
            board.devices[0x38] = device
            readings = plugin("aht20").poll()
            self.assertGreaterEqual(board.waited_ms, 80)
        return [reading.value for reading in readings], readings[0].reason

    def test_an_answer_of_a_sensor(self) -> None:
        device = Aht20Device(self.ANSWER)
        self.assertEqual(self.read(device)[0], [22.52, 39.73])
        self.assertEqual(device.writes, [b"\x71", b"\xac\x33\x00"])

    def test_a_sensor_without_calibration_gets_one(self) -> None:
        device = Aht20Device(self.ANSWER, status=0)
        self.read(device)
        self.assertIn(b"\xbe\x08\x00", device.writes)

    def test_what_is_no_measurement_gives_no_number(self) -> None:
        for answer, words in [
            (b"\x9c" + self.ANSWER[1:], "not measured in time"),
            (self.ANSWER[:-1] + b"\0", "checksum"),
            (bytes(6) + b"\x9d", "checksum"),
            (bytes.fromhex("1C000000000058"), "it cannot measure"),
        ]:
            with self.subTest(words):
                values, reason = self.read(Aht20Device(answer))
                self.assertEqual(values, [None, None])
                self.assertIn(words, reason)


def pulses(data: bytes) -> list[gpio.Edge]:
    """What a DHT22 does to its line."""
    edges = [gpio.Edge(True, 1), gpio.Edge(False, 30), gpio.Edge(True, 110), gpio.Edge(False, 190)]
    at_us = 190
    for bit in f"{int.from_bytes(data):0{len(data) * 8}b}":
        edges.append(gpio.Edge(True, at_us + 50))
        at_us += 50 + (70 if bit == "1" else 27)
        edges.append(gpio.Edge(False, at_us))
    return [*edges, gpio.Edge(True, at_us + 50)]


class Dht22(unittest.TestCase):
    def read(self, edges: list[gpio.Edge]) -> tuple[list[float | None], str, FakeBoard]:
        with FakeBoard() as board:
            board.edges[4] = edges
            readings = plugin("dht22").poll()
        return [reading.value for reading in readings], readings[0].reason, board

    def test_pulses_become_values_and_a_colour(self) -> None:
        for data, values, colour in [
            ("028C015FEE", [35.1, 65.2], (64, 0, 0)),
            ("028C806573", [-10.1, 65.2], (0, 0, 64)),
            ("01F400D7CC", [21.5, 50.0], (0, 64, 0)),
        ]:
            got, reason, board = self.read(pulses(bytes.fromhex(data)))
            self.assertEqual((got, board.leds), (values, {1: colour}), reason)

    def test_the_driver_of_the_kernel_goes_before_the_pulses(self) -> None:
        cases: list[tuple[gpio.Climate | Broken, list[float | None], str]] = [
            (gpio.Climate(-18.5, 40.2), [-18.5, 40.2], ""),
            (gpio.Climate(3276.7, 40.2), [None, None], "it cannot measure"),
            (Broken("garbled pulses"), [None, None], "garbled pulses"),
        ]
        for answer, values, words in cases:
            with self.subTest(words), FakeBoard() as board:
                board.edges[4] = pulses(bytes.fromhex("028C015FEE"))
                board.dht22s[4] = answer
                readings = plugin("dht22").poll()
                self.assertEqual([reading.value for reading in readings], values)
                self.assertIn(words, readings[0].reason)

    def test_frost_is_read_in_both_codes(self) -> None:
        for code, celsius in [
            (0x80B5, -18.1),
            (0xFF4B, -18.1),
            (0xFFFF, -0.1),
            (0xFE70, -40.0),
            (0xFE6F, None),
            (0x8191, None),
        ]:
            with self.subTest(hex(code)):
                data = b"\x02\x58" + code.to_bytes(2)
                values = self.read(pulses(data + bytes([sum(data) & 0xFF])))[0]
                self.assertEqual(values[0], celsius)
                with FakeBoard() as board:
                    board.dht22s[4] = gpio.Climate(-(code & 0x7FFF) / 10, 60.0)
                    self.assertEqual(plugin("dht22").poll()[0].value, celsius)

    def test_the_first_edges_do_not_matter(self) -> None:
        self.assertEqual(self.read(pulses(bytes.fromhex("028C015FEE"))[4:])[0], [35.1, 65.2])

    def test_what_is_no_measurement_gives_no_number(self) -> None:
        whole = pulses(bytes.fromhex("028C015FEE"))
        for edges, words in [
            ([], "no sensor answers at line 4"),
            (whole[:41], "the answer has 20 of 40 bits"),
            (pulses(bytes.fromhex("028C015FEF")), "checksum"),
            (pulses(bytes.fromhex("FFFFFFFFFC")), "it cannot measure"),
        ]:
            with self.subTest(words):
                values, reason, board = self.read(edges)
                self.assertEqual((values, board.leds), ([None, None], {1: (16, 0, 16)}))
                self.assertIn(words, reason)
