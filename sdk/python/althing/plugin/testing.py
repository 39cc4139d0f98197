"""A board for tests in plain Python.

Everything on it can be set, and what plugins do to it can be looked at::

    with FakeBoard() as board:
        board.devices[0x77] = Registers({0xD0: b"\\x61"})
        assert bme680.poll()[0].value == 21.4
        assert board.leds[2] == (0, 64, 0)

What is no part of the board fails as it does on a machine.
"""

from collections.abc import Mapping, Sequence
from os import PathLike
from pathlib import Path
from typing import Protocol, Self, TypeVar

from althing.plugin._board import Board, Climate, Colour, Edge, Memory, Read, Step, Write, enter
from althing.plugin._faults import Absent, Fault, NoAnswer
from althing.plugin._program import Program
from althing.plugin._readings import Measured

__all__ = ["Device", "FakeBoard", "Registers", "load"]

_T = TypeVar("_T")

#: LEDs in the board's row.
LED_COUNT = 8


class Device(Protocol):
    """A device on the I²C bus."""

    def write(self, data: bytes) -> None:
        """Receives ``data``."""

    def read(self, count: int) -> bytes:
        """Sends ``count`` bytes."""


class Registers:
    """A device with registers. Those that were never set are zero.

    The first byte of a write names a register, and the others set it and those that follow. A read
    goes on from there.
    """

    def __init__(self, values: Mapping[int, bytes]) -> None:
        self.values = bytearray(256)
        self.writes: list[bytes] = []
        """Every write that set something."""
        self._at = 0
        for register, data in values.items():
            self.values[register : register + len(data)] = data

    def write(self, data: bytes) -> None:
        self._at = data[0]
        if data[1:]:
            self.writes.append(data)
            self.values[self._at : self._at + len(data) - 1] = data[1:]

    def read(self, count: int) -> bytes:
        return bytes(self.values[self._at : self._at + count])


class FakeBoard(Board):
    """A board, from ``with`` on. A :class:`Fault` in the place of a value is raised."""

    def __init__(self) -> None:
        self.devices: dict[int, Device | Fault] = {}
        """Devices on the I²C bus, by address."""
        self.waited_ms = 0.0
        """Sum of the delays on the I²C bus. Nobody waits here."""
        self.spi: list[bytes] = []
        """What was sent to the device on the SPI bus. It answers zeros."""
        self.received = b""
        """What has arrived on the serial line."""
        self.sent = b""
        """What was sent on the serial line."""
        self.baud = 0
        self.pins: dict[int, bool] = {}
        """Lines that are high or low."""
        self.edges: dict[int, Sequence[Edge] | Fault] = {}
        """What `gpio.edges` records."""
        self.dht22s: dict[int, Climate | Fault] = {}
        """What `gpio.dht22` gives, by pin. The kernel has no driver for other pins."""
        self.pwm: dict[int, tuple[int, float]] = {}
        """Frequency and duty of the lines that are switched."""
        self.leds: dict[int, Colour] = {}
        self.cpu_temperature: float | Fault = 45.0
        self.load: float | Fault = 0.5
        self.memory: Memory | Fault = Memory(total_bytes=4 << 30, available_bytes=3 << 30)
        self.uptime: int | Fault = 3_600
        self.beeps: list[tuple[int, int]] = []
        """Frequency and duration of each sound."""
        self.fan_speed = 0.0
        self.measured: list[Measured] = []
        """What `sensors.latest` gives."""
        self.lines: list[tuple[str, str]] = []
        """The plugin's log, as pairs of level and message."""
        self._before: Board | None = None

    def __enter__(self) -> Self:
        self._before = enter(self)
        return self

    def __exit__(self, *error: object) -> None:
        enter(self._before)

    def i2c_run(self, address: int, steps: Sequence[Step]) -> bytes:
        device = _given(self.devices.get(address, NoAnswer()))
        answer = b""
        for step in steps:
            if isinstance(step, Write):
                device.write(bytes(step.data))
            elif isinstance(step, Read):
                answer += device.read(step.count)
            else:
                self.waited_ms += step.ms
        return answer

    def spi_transfer(self, data: bytes) -> bytes:
        self.spi.append(data)
        return bytes(len(data))

    def uart_read(self, count_max: int) -> bytes:
        data, self.received = self.received[:count_max], self.received[count_max:]
        return data

    def uart_write(self, data: bytes) -> int:
        self.sent += data
        return len(data)

    def uart_set_baud(self, rate: int) -> None:
        self.baud = rate

    def gpio_read(self, pin: int) -> bool:
        return _given(self.pins.get(pin, Absent(f"the board has no line {pin}")))

    def gpio_write(self, pin: int, high: bool) -> None:
        self.pins[pin] = high

    def gpio_edges(self, pin: int, low_us: int, window_us: int) -> list[Edge]:
        edges = _given(self.edges.get(pin, Absent(f"the board has no line {pin}")))
        return [edge for edge in edges if edge.at_us < window_us]

    def gpio_dht22(self, pin: int) -> Climate | None:
        return _given(self.dht22s[pin]) if pin in self.dht22s else None

    def gpio_pwm(self, pin: int, frequency_hz: int, duty: float) -> None:
        self.pwm[pin] = (frequency_hz, duty)

    def leds_set(self, index: int, colour: Colour) -> None:
        if index >= LED_COUNT:
            raise Absent(f"the board has {LED_COUNT} LEDs, and none with the index {index}")
        self.leds[index] = colour

    def leds_all(self, colour: Colour) -> None:
        self.leds = dict.fromkeys(range(LED_COUNT), colour)

    def leds_two(self, first: Colour, second: Colour) -> None:
        self.leds |= {0: first, 1: second}

    def leds_clear(self) -> None:
        self.leds = {}

    def system_cpu_temperature(self) -> float:
        return _given(self.cpu_temperature)

    def system_load(self) -> float:
        return _given(self.load)

    def system_memory(self) -> Memory:
        return _given(self.memory)

    def system_uptime(self) -> int:
        return _given(self.uptime)

    def buzzer_beep(self, frequency_hz: int, duration_ms: int) -> None:
        self.beeps.append((frequency_hz, duration_ms))

    def fan_set(self, speed: float) -> None:
        self.fan_speed = speed

    def sensors_latest(self) -> list[Measured]:
        return list(self.measured)

    def log_line(self, level: str, message: str) -> None:
        self.lines.append((level, message))


def load(file: str | PathLike[str]) -> Program:
    """Runs a plugin as a node does. The result has ``poll``, ``update`` and ``render``.

    Use it for a plugin that imports ``wit_world``, which a plain ``import`` cannot find.
    """
    return Program(Path(file).read_text(encoding="utf-8-sig"))


def _given(value: _T | Fault) -> _T:
    if isinstance(value, Fault):
        raise value
    return value
