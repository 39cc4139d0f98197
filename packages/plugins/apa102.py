"""A strip of APA102 LEDs on the SPI bus: one LED for each temperature, from blue to red.

The strip has no address and answers nothing, so this plugin cannot notice that it is gone.
"""

import colorsys

from althing.plugin import Colour, Fault, Measured, log, spi

#: LEDs on the strip.
COUNT = 8
#: From 1 to 31.
BRIGHTNESS = 4

#: At the first temperature an LED is blue, at the second it is red.
RANGE_C = (15.0, 30.0)
BLUE_HUE = 2 / 3

OFF = Colour(0, 0, 0)

said = ""


def update(readings: list[Measured]) -> None:
    """Shows the temperatures in the order of the readings."""
    global said
    colours = [colour(one) for one in readings if one.unit == "°C"][:COUNT]
    try:
        spi.transfer(frame(colours + [OFF] * (COUNT - len(colours))))
        said = ""
    except Fault as fault:
        # Once, and not each cycle.
        if said != str(fault):
            said = str(fault)
            log.warn(f"the strip shows nothing new: {fault}")


def colour(one: Measured) -> Colour:
    """The colour of a temperature. The LED is off if nobody knows it now."""
    if one.value is None or one.stale:
        return OFF
    cold, hot = RANGE_C
    warmth = min(1.0, max(0.0, (one.value - cold) / (hot - cold)))
    red, green, blue = colorsys.hsv_to_rgb(BLUE_HUE * (1 - warmth), 1, 1)
    return Colour(round(red * 255), round(green * 255), round(blue * 255))


def frame(colours: list[Colour]) -> bytes:
    """What the strip is sent: 32 zeros, 32 bits for each LED, and zeros.

    Each LED passes the data on half a clock late, so the last one needs half a bit more for each
    LED before it. Its relative SK9822 takes 32 zeros more before it shows anything.
    """
    data = bytearray(4)
    for red, green, blue in colours:
        data += bytes([0xE0 | BRIGHTNESS, blue, green, red])
    return bytes(data) + bytes(4 + (len(colours) + 15) // 16)
