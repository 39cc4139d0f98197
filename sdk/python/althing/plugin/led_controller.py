"""The LEDs, under the names that other hosts of sensors use. :mod:`althing.plugin.leds` has more."""

from contextlib import suppress
from typing import TYPE_CHECKING

from althing.plugin import leds
from althing.plugin._faults import Fault
from althing.plugin._offered import refuse_others

__all__ = ["clear", "set_all", "set_led", "set_two", "sync_leds"]


def set_led(index: int, r: int, g: int, b: int) -> None:
    """Sets one LED. If it is absent or denied, it stays dark; ``althing plugins`` shows a denial."""
    with suppress(Fault):
        leds.set(index, (r, g, b))


def set_all(r: int, g: int, b: int) -> None:
    """Sets every LED that the plugin may use."""
    with suppress(Fault):
        leds.all((r, g, b))


def set_two(r0: int, g0: int, b0: int, r1: int, g1: int, b1: int) -> None:
    """Sets the first and the second LED."""
    set_led(0, r0, g0, b0)
    set_led(1, r1, g1, b1)


def clear() -> None:
    """Turns off every LED that the plugin may use."""
    with suppress(Fault):
        leds.clear()


def sync_leds() -> None:
    """Has no effect: the node writes all LEDs once, after each cycle."""


# A type checker would accept every name of a module with `__getattr__`.
if not TYPE_CHECKING:
    __getattr__ = refuse_others("led_controller", __all__)
