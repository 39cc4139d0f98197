"""The DHT22 (AM2302) at line 4: temperature and humidity. LED 1 shows how warm the room is.

The sensor answers in pulses. A short one is a 0, a long one is a 1. If the kernel has a driver for
the line, that driver reads them. Otherwise the host times them, and this plugin decodes them.
"""

from contextlib import suppress
from itertools import pairwise

from althing.plugin import Absent, Broken, Colour, Fault, Reading, gpio, leds

WORLD = "dht22-plugin"

PIN = 4
#: How long the line is held low to wake the sensor up: at least 1 ms.
WAKE_US = 1_500
#: An answer takes at most 6 ms.
ANSWER_US = 10_000

BITS = 40
#: The line is high for some 27 µs for a 0, and for 70 µs for a 1.
ONE_US = 50

#: What the sensor is made for. Anything else is no measurement.
TEMPERATURE_C = (-40.0, 80.0)

LED = 1
#: Colours, each for temperatures below so many degrees Celsius.
COLOURS_C = ((18.0, Colour(0, 0, 64)), (24.0, Colour(0, 64, 0)), (28.0, Colour(64, 32, 0)))
HOT = Colour(64, 0, 0)
#: There is no temperature.
UNKNOWN = Colour(16, 0, 16)


def poll() -> list[Reading]:
    """Measures once. The sensor wants two seconds between two questions."""
    try:
        temperature, humidity = measure()
    except Fault as fault:
        show(UNKNOWN)
        return [Reading.bad("temperature", "°C", fault), Reading.bad("humidity", "%", fault)]
    show(next((colour for below, colour in COLOURS_C if temperature < below), HOT))
    return [Reading("temperature", temperature, "°C"), Reading("humidity", humidity, "%")]


def measure() -> tuple[float, float]:
    """Degrees Celsius and percent. The kernel's driver checks only the checksum."""
    climate = gpio.dht22(PIN)
    if climate is None:
        temperature, humidity = decode(gpio.edges(PIN, WAKE_US, ANSWER_US))
    else:
        temperature, humidity = climate.celsius, climate.humidity_percent
    if not (0 <= humidity <= 100 and TEMPERATURE_C[0] <= temperature <= TEMPERATURE_C[1]):
        raise Broken(f"the sensor gave {temperature} °C and {humidity} %, which it cannot measure")
    return temperature, humidity


def decode(edges: list[gpio.Edge]) -> tuple[float, float]:
    """Degrees Celsius and percent."""
    pulses = [down.at_us - up.at_us for up, down in pairwise(edges) if up.high and not down.high]
    if not pulses:
        raise Broken(f"no sensor answers at line {PIN}")
    if len(pulses) < BITS:
        raise Broken(f"the answer has {len(pulses)} of {BITS} bits")
    # The sensor greets with a pulse of its own, before the bits.
    answer = sum((pulse > ONE_US) << bit for bit, pulse in enumerate(reversed(pulses[-BITS:])))
    data = answer.to_bytes(BITS // 8)
    if sum(data[:4]) & 0xFF != data[4]:
        raise Broken("the checksum is wrong")
    humidity = int.from_bytes(data[:2]) / 10
    # The highest bit is the sign, and no part of a two's complement.
    temperature = (int.from_bytes(data[2:4]) & 0x7FFF) / 10 * (-1 if data[2] & 0x80 else 1)
    return temperature, humidity


def show(colour: Colour) -> None:
    """Sets the LED, if the board has it."""
    with suppress(Absent):
        leds.set(LED, colour)
