"""What plugins call: readings, buses, LEDs, the log."""

import unittest
from collections.abc import Callable

from althing.plugin import (
    Absent,
    Fault,
    NoAnswer,
    Reading,
    Stuck,
    buzzer,
    fan,
    gpio,
    i2c,
    leds,
    log,
    sensors,
    spi,
    system,
    uart,
)
from althing.plugin.testing import FakeBoard, Registers


class Readings(unittest.TestCase):
    def test_a_reading_says_how_good_it_is(self) -> None:
        good = Reading("temperature", 21.4, "°C")
        self.assertEqual((good.value, good.quality, good.reason), (21.4, "good", ""))
        bad = Reading.bad("temperature", "°C", NoAnswer())
        self.assertEqual((bad.value, bad.quality, bad.reason), (None, "bad", "no device answers"))
        self.assertEqual(Reading.bad("x", "", KeyError()).reason, "KeyError")
        unsure = Reading.uncertain("iaq", 50, "", "the sensor warms up")
        self.assertEqual((unsure.value, unsure.quality), (50, "uncertain"))

    def test_what_is_no_reading_is_refused_by_name(self) -> None:
        wrong: list[tuple[Callable[[], Reading], str]] = [
            (lambda: Reading("Room", 1), "lower case"),
            (lambda: Reading("a" * 65, 1), "1 to 64"),
            (lambda: Reading("", 1), "lower case"),
            (lambda: Reading("a", 1, "µ" * 9), "more than 16 bytes"),
            (lambda: Reading("a", 1, "\n"), "cannot be shown"),
            (lambda: Reading("a", float("nan")), "reading a: nan is no measurement"),
            (lambda: Reading("a", float("inf")), "Reading.bad"),
            (lambda: Reading("a", "21"), "is a number, not '21'"),  # type: ignore[arg-type]
            (lambda: Reading("a", True), "is a number, not True"),
            (lambda: Reading("a", None), "is a number, not None"),
            (lambda: Reading("a", 1, quality="uncertain"), "say why it is uncertain"),
            (lambda: Reading("a", 1, quality="bad", reason="x"), "a bad one has no value"),
            (lambda: Reading("a", 1, time_us=-1), "no time"),
        ]
        for make, words in wrong:
            with self.subTest(words), self.assertRaises((TypeError, ValueError)) as caught:
                make()
            self.assertIn(words, str(caught.exception))


class Buses(unittest.TestCase):
    def test_i2c_has_bytes_and_hex_text(self) -> None:
        with FakeBoard() as board:
            device = Registers({0xD0: b"\x61\xab"})
            board.devices[0x77] = device
            self.assertEqual(i2c.transfer(0x77, "D0", 1), "61")
            self.assertEqual(i2c.transfer(0x77, "d0", 2), "61AB")
            self.assertEqual(i2c.transfer(0x77, "F4 2E", 0), "")
            self.assertEqual(device.writes, [b"\xf4\x2e"])
            i2c.write(0x77, b"\xd1")
            self.assertEqual(i2c.read(0x77, 1), b"\xab")
            steps: list[i2c.Step] = [i2c.Write(b"\xd0"), i2c.Read(1), i2c.Delay(2.5), i2c.Read(1)]
            self.assertEqual(i2c.run(0x77, steps), b"\x61\x61")
            self.assertEqual(board.waited_ms, 2.5)

    def test_a_fault_is_an_exception_with_words(self) -> None:
        with FakeBoard() as board:
            with self.assertRaisesRegex(NoAnswer, "no device answers"):
                i2c.read(0x10, 1)
            board.devices[0x10] = Stuck()
            with self.assertRaisesRegex(Fault, "a device holds the line"):
                i2c.read(0x10, 1)
            with self.assertRaisesRegex(Absent, "no line 4"):
                gpio.read(4)

    def test_wrong_arguments_are_named(self) -> None:
        wrong: list[tuple[Callable[[], object], str]] = [
            (lambda: i2c.read(0x80, 1), "the address of a device is 0 to 127, not 128"),
            (lambda: i2c.transfer(1, "0xD0", 1), "'0xD0' is not hex text"),
            (lambda: i2c.read(1, -1), "the count of a Read is 0 to 65536"),
            (lambda: i2c.run(1, [i2c.Delay(1_001)]), "a Delay takes 0 to 1000 ms"),
            (lambda: i2c.run(1, [b"\xd0"]), "a step is a Write"),  # type: ignore[list-item]
            (lambda: leds.set(1, (0, 0, 256)), "each part of a colour is 0 to 255, not 256"),
            (lambda: leds.set(1, "blue"), "red, green and blue"),  # type: ignore[arg-type]
            (lambda: leds.set(-1, (0, 0, 0)), "the index of an LED"),
            (lambda: fan.set(1.5), "the speed is 0 to 1"),
            (lambda: gpio.pwm(1, 50, 2), "the duty is 0 to 1"),
            (lambda: buzzer.beep(440, -1), "the duration"),
        ]
        with FakeBoard():
            for call, words in wrong:
                with self.subTest(words), self.assertRaises((TypeError, ValueError)) as caught:
                    call()
                self.assertIn(words, str(caught.exception))

    def test_everything_else_of_a_board(self) -> None:
        with FakeBoard() as board:
            self.assertEqual(spi.transfer(b"\x01\x02"), b"\0\0")
            board.received = b"$GPGGA"
            self.assertEqual((uart.read(4), uart.read(4), uart.read(4)), (b"$GPG", b"GA", b""))
            uart.set_baud(9_600)
            self.assertEqual((uart.write(b"abc"), board.sent, board.baud), (3, b"abc", 9_600))
            gpio.write(5, True)
            self.assertTrue(gpio.read(5))
            board.edges[4] = [gpio.Edge(False, 10), gpio.Edge(True, 90)]
            self.assertEqual(gpio.edges(4, 1_000, 50), [gpio.Edge(False, 10)])
            leds.all((1, 1, 1))
            leds.two((2, 0, 0), (0, 3, 0))
            self.assertEqual([board.leds[n].red for n in range(3)], [2, 0, 1])
            leds.clear()
            self.assertEqual(board.leds, {})
            buzzer.beep(440, 100)
            fan.set(0.5)
            self.assertEqual((board.beeps, board.fan_speed), ([(440, 100)], 0.5))
            board.cpu_temperature = Absent("the machine has no thermometer")
            with self.assertRaisesRegex(Absent, "thermometer"):
                system.cpu_temperature()
            self.assertEqual((system.uptime(), system.load()), (board.uptime, board.load))
            self.assertEqual((system.memory(), sensors.latest()), (board.memory, []))
            log.warn(12)
            self.assertEqual(board.lines, [("warn", "12")])

    def test_the_kernel_has_a_dht22_at_some_pins(self) -> None:
        with FakeBoard() as board:
            board.dht22s = {4: gpio.Climate(celsius=21.5, humidity_percent=40), 5: NoAnswer()}
            self.assertEqual((gpio.dht22(4), gpio.dht22(6)), ((21.5, 40), None))
            self.assertRaises(NoAnswer, gpio.dht22, 5)

    def test_without_a_board_the_error_says_how_to_get_one(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "with althing.plugin.testing.FakeBoard"):
            log.info("hello")


if __name__ == "__main__":
    unittest.main()
