"""The board's lines, by their numbers."""

from althing.plugin._board import Climate, Edge, board, number, whole

__all__ = ["Climate", "Edge", "dht22", "edges", "pwm", "read", "write"]

_PIN_MAX = 255
_U32_MAX = (1 << 32) - 1


def read(pin: int) -> bool:
    """Whether the line is high."""
    return board().gpio_read(_pin(pin))


def write(pin: int, high: bool) -> None:
    """Drives the line."""
    board().gpio_write(_pin(pin), bool(high))


def edges(pin: int, low_us: int, window_us: int) -> list[Edge]:
    """Holds the line low for ``low_us``, lets go of it, and records its changes for ``window_us``.

    Zero ``low_us`` only listens. The host times the changes: at most 100 ms each, 4,096 changes.
    """
    low_us = whole(low_us, "low_us", _U32_MAX)
    return board().gpio_edges(_pin(pin), low_us, whole(window_us, "window_us", _U32_MAX))


def dht22(pin: int) -> Climate | None:
    """Asks the kernel's driver for the DHT22 at ``pin``.

    If no such driver has the pin, the answer is None, and :func:`edges` can time the pulses.
    """
    return board().gpio_dht22(_pin(pin))


def pwm(pin: int, frequency_hz: int, duty: float) -> None:
    """Switches the line ``frequency_hz`` times a second, high for ``duty`` of the time: 0 to 1."""
    frequency_hz = whole(frequency_hz, "the frequency", _U32_MAX)
    board().gpio_pwm(_pin(pin), frequency_hz, number(duty, "the duty"))


def _pin(pin: int) -> int:
    return whole(pin, "a pin", _PIN_MAX)
