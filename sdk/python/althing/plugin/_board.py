"""The board that a plugin reaches: that of the machine, or a fake one."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from althing.plugin._readings import Measured


@dataclass(frozen=True)
class Write:
    """Sends these bytes."""

    data: bytes


@dataclass(frozen=True)
class Read:
    """Receives so many bytes."""

    count: int


@dataclass(frozen=True)
class Delay:
    """Waits so many milliseconds, at most a second."""

    ms: float


Step = Write | Read | Delay


class Edge(NamedTuple):
    """A change of a line."""

    high: bool
    at_us: int
    """Microseconds after the host let go of the line."""


class Climate(NamedTuple):
    """One measurement of a DHT22."""

    celsius: float
    humidity_percent: float


class Colour(NamedTuple):
    """What an LED shows. Each part is 0 to 255."""

    red: int
    green: int
    blue: int


class Memory(NamedTuple):
    """The memory of a machine."""

    total_bytes: int
    available_bytes: int


class Board(Protocol):
    """What the world ``board`` imports. What fails is an :class:`althing.plugin.Fault`."""

    def i2c_run(self, address: int, steps: Sequence[Step]) -> bytes: ...
    def spi_transfer(self, data: bytes) -> bytes: ...
    def uart_read(self, count_max: int) -> bytes: ...
    def uart_write(self, data: bytes) -> int: ...
    def uart_set_baud(self, rate: int) -> None: ...

    def gpio_read(self, pin: int) -> bool: ...
    def gpio_write(self, pin: int, high: bool) -> None: ...
    def gpio_edges(self, pin: int, low_us: int, window_us: int) -> list[Edge]: ...
    def gpio_dht22(self, pin: int) -> Climate | None: ...
    def gpio_pwm(self, pin: int, frequency_hz: int, duty: float) -> None: ...

    def leds_set(self, index: int, colour: Colour) -> None: ...
    def leds_all(self, colour: Colour) -> None: ...
    def leds_two(self, first: Colour, second: Colour) -> None: ...
    def leds_clear(self) -> None: ...

    def system_cpu_temperature(self) -> float: ...
    def system_load(self) -> float: ...
    def system_memory(self) -> Memory: ...
    def system_uptime(self) -> int: ...

    def buzzer_beep(self, frequency_hz: int, duration_ms: int) -> None: ...
    def fan_set(self, speed: float) -> None: ...
    def sensors_latest(self) -> list[Measured]: ...
    def log_line(self, level: str, message: str) -> None: ...


_current: Board | None = None


def board() -> Board:
    """The board of the plugin that runs."""
    if _current is None:
        raise RuntimeError(
            "there is no board here: the machine gives a plugin its board; a test makes one, "
            "`with althing.plugin.testing.FakeBoard() as board:`"
        )
    return _current


def enter(new: Board | None) -> Board | None:
    """Makes ``new`` the board from here on; gives the one before."""
    global _current
    before, _current = _current, new
    return before


def whole(value: int, what: str, most: int) -> int:
    """``value``, if it is a whole number from 0 to ``most``."""
    if isinstance(value, bool) or not isinstance(value, int):
        raise TypeError(f"{what} is a whole number, not {value!r}")
    if not 0 <= value <= most:
        raise ValueError(f"{what} is 0 to {most}, not {value}")
    return value


def number(value: float, what: str) -> float:
    """``value``, if it is a number from 0 to 1."""
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeError(f"{what} is a number, not {value!r}")
    if not 0 <= value <= 1:
        raise ValueError(f"{what} is 0 to 1, not {value}")
    return float(value)
