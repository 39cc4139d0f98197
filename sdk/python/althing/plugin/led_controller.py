"""The LEDs, under the names that other hosts of sensors use. :mod:`althing.plugin.leds` has more."""

from contextlib import suppress

from althing.plugin import leds
from althing.plugin._faults import Fault

__all__ = ["set_led", "sync_leds"]


def set_led(index: int, r: int, g: int, b: int) -> None:
    """Sets one LED. If it is absent or denied, it stays dark; ``althing plugins`` shows a denial."""
    with suppress(Fault):
        leds.set(index, (r, g, b))


def sync_leds() -> None:
    """Has no effect: the node writes all LEDs once, after each cycle."""
