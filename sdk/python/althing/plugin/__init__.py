"""Write plugins for Althing in Python: drivers of sensors, displays, pages.

A plugin is one file. Its functions say what it is: ``poll`` measures, ``update`` shows readings on
hardware of the board, ``render`` makes HTML of them::

    from althing.plugin import Fault, Reading, i2c

    WORLD = "bme680-plugin"

    def poll() -> list[Reading]:
        try:
            chip = i2c.transfer(0x77, "D0", 1)
        except Fault as fault:
            return [Reading.bad("chip", "", fault)]
        return [Reading("chip", int(chip, 16))]

**What holds.** A plugin lives on between two calls, with its variables. An exception ends it: its
traceback goes to the plugin's log, and the plugin starts anew. The variable ``state``, a dict of JSON
values, lasts.

**What there is not.** No files, no network, no threads. ``WORLD`` names what the plugin can reach.

The same file runs in plain Python, on a board that a test makes: :mod:`althing.plugin.testing`.
"""

from althing.plugin import (
    bme680,
    buzzer,
    buzzer_controller,
    fan,
    gpio,
    gpio_provider,
    i2c,
    led_controller,
    leds,
    log,
    sensors,
    spi,
    system,
    system_info,
    uart,
)
from althing.plugin._board import Colour
from althing.plugin._faults import Absent, Broken, Denied, Fault, Invalid, NoAnswer, Stuck
from althing.plugin._readings import Measured, Quality, Reading

__all__ = [
    "Absent",
    "Broken",
    "Colour",
    "Denied",
    "Fault",
    "Invalid",
    "Measured",
    "NoAnswer",
    "Quality",
    "Reading",
    "Stuck",
    "bme680",
    "buzzer",
    "buzzer_controller",
    "fan",
    "gpio",
    "gpio_provider",
    "i2c",
    "led_controller",
    "leds",
    "log",
    "sensors",
    "spi",
    "system",
    "system_info",
    "uart",
]
