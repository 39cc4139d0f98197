"""The DHT22 (AM2302), the BME680 and the clock, under the names that other hosts of sensors use.

The DHT22 answers in pulses. A short one is a 0, a long one is a 1. If the kernel has a driver for
the line, that driver reads them. Otherwise the host times them, and this module decodes them.
"""

import time
from itertools import pairwise
from typing import TYPE_CHECKING

from althing.plugin import bme680, gpio, system
from althing.plugin._faults import Broken
from althing.plugin._offered import refuse_others

__all__ = ["get_cpu_temp", "get_timestamp_ms", "read_bme680", "read_dht22"]

#: How long the line is held low to wake the sensor up: at least 1 ms.
WAKE_US = 1_500
#: An answer takes at most 6 ms.
ANSWER_US = 10_000

BITS = 40
#: The line is high for some 27 µs for a 0, and for 70 µs for a 1.
ONE_US = 50
#: The highest bit of the temperature, which is in tenths of a degree.
SIGN = 0x8000

#: What the sensor is made for. Anything else is no measurement.
TEMPERATURE_C = (-40.0, 80.0)


def get_timestamp_ms() -> int:
    """Milliseconds since 1970."""
    return time.time_ns() // 1_000_000


def get_cpu_temp() -> float:
    """The temperature of the processor, in degrees Celsius."""
    return system.cpu_temperature()


def read_bme680(i2c_addr: int) -> tuple[float, float, float, float]:
    """Degrees Celsius, percent, hPa, and the resistance of the gas sensor in kΩ."""
    celsius, humidity_percent, pressure_hpa, gas_ohms = bme680.measure(i2c_addr)
    if gas_ohms is None:
        raise Broken("the heater has not reached its temperature")
    return celsius, humidity_percent, pressure_hpa, gas_ohms / 1_000


def read_dht22(pin: int) -> tuple[float, float]:
    """Degrees Celsius and percent. The kernel's driver checks only the checksum."""
    climate = gpio.dht22(pin)
    if climate is None:
        temperature, humidity = _decode(pin, gpio.edges(pin, WAKE_US, ANSWER_US))
    else:
        temperature, humidity = climate.celsius, climate.humidity_percent
    # Some sensors send frost in two's complement. Read as sign and size, that lies near -3276.8.
    if -SIGN / 10 < temperature < -SIGN / 20:
        temperature = -(SIGN + round(temperature * 10)) / 10
    if not (0 <= humidity <= 100 and TEMPERATURE_C[0] <= temperature <= TEMPERATURE_C[1]):
        raise Broken(f"the sensor gave {temperature} °C and {humidity} %, which it cannot measure")
    return temperature, humidity


def _decode(pin: int, edges: list[gpio.Edge]) -> tuple[float, float]:
    """Degrees Celsius and percent."""
    pulses = [down.at_us - up.at_us for up, down in pairwise(edges) if up.high and not down.high]
    if not pulses:
        raise Broken(f"no sensor answers at line {pin}")
    if len(pulses) < BITS:
        raise Broken(f"the answer has {len(pulses)} of {BITS} bits")
    # The sensor greets with a pulse of its own, before the bits.
    answer = sum((pulse > ONE_US) << bit for bit, pulse in enumerate(reversed(pulses[-BITS:])))
    data = answer.to_bytes(BITS // 8)
    if sum(data[:4]) & 0xFF != data[4]:
        raise Broken("the checksum is wrong")
    humidity = int.from_bytes(data[:2]) / 10
    # Sign and size, as the data sheet says and the kernel's driver reads it.
    temperature = (int.from_bytes(data[2:4]) & 0x7FFF) / 10 * (-1 if data[2] & 0x80 else 1)
    return temperature, humidity


# A type checker would accept every name of a module with `__getattr__`.
if not TYPE_CHECKING:
    __getattr__ = refuse_others("gpio_provider", __all__)
