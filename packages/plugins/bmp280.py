"""The BMP280 at the I2C address 0x76: temperature and air pressure.

A BME280 measures both in the same way, so it may take the place of a BMP280. The formulas are those
with integers in the data sheet of the BMP280.
"""

import struct
from typing import NamedTuple

from althing.plugin import Broken, Fault, Reading, i2c

ADDRESS = 0x76
CHIPS = {0x58: "BMP280", 0x60: "BME280"}

#: The longest time that a measurement takes with the oversampling below.
MEASURING_MS = 15
#: Temperature once, pressure four times, then sleep.
MEASURE_ONCE = 0b001_011_01
MEASURING = 0x08
#: What the chip gives for a value that it did not measure.
SKIPPED = 0x80000

#: What the sensor is made for. Anything else is no measurement.
TEMPERATURE_C = (-40.0, 85.0)
PRESSURE_HPA = (300.0, 1100.0)


class Calibration(NamedTuple):
    """What the factory measured, under the names of the data sheet."""

    t1: int
    t2: int
    t3: int
    p1: int
    p2: int
    p3: int
    p4: int
    p5: int
    p6: int
    p7: int
    p8: int
    p9: int


def poll() -> list[Reading]:
    """Measures once. The chip sleeps in between."""
    try:
        temperature, pressure = measure()
    except Fault as fault:
        return [Reading.bad("temperature", "°C", fault), Reading.bad("pressure", "hPa", fault)]
    return [
        Reading("temperature", temperature, "°C"),
        Reading("pressure", round(pressure, 2), "hPa"),
    ]


def measure() -> tuple[float, float]:
    """Degrees Celsius and hectopascals."""
    chip = i2c.write_read(ADDRESS, b"\xd0", 1)[0]
    if chip not in CHIPS:
        raise Broken(f"the chip has the id {chip:#04x}, which is no BMP280")
    # Read each time: somebody may have put in another sensor.
    calibration = Calibration(*struct.unpack("<HhhHhhhhhhhh", i2c.write_read(ADDRESS, b"\x88", 24)))
    data = i2c.run(
        ADDRESS,
        [
            i2c.Write(b"\xf5\x00"),
            i2c.Write(bytes([0xF4, MEASURE_ONCE])),
            i2c.Delay(MEASURING_MS),
            i2c.Write(b"\xf3"),
            i2c.Read(1),
            i2c.Write(b"\xf7"),
            i2c.Read(6),
        ],
    )
    raw_pressure = int.from_bytes(data[1:4]) >> 4
    raw_temperature = int.from_bytes(data[4:7]) >> 4
    if data[0] & MEASURING or SKIPPED in (raw_pressure, raw_temperature):
        raise Broken("the sensor has not measured in time")
    fine = fine_temperature(calibration, raw_temperature)
    return (
        within(TEMPERATURE_C, celsius(fine), "°C"),
        within(PRESSURE_HPA, pascals(calibration, raw_pressure, fine) / 100, "hPa"),
    )


def fine_temperature(cal: Calibration, raw: int) -> int:
    """The temperature in units of 1/5120 °C, which the pressure depends on."""
    offset = (raw >> 4) - cal.t1
    linear = ((raw >> 3) - (cal.t1 << 1)) * cal.t2 >> 11
    return linear + ((offset * offset >> 12) * cal.t3 >> 14)


def celsius(fine: int) -> float:
    """The temperature, to a hundredth."""
    return (fine * 5 + 128 >> 8) / 100


def pascals(cal: Calibration, raw: int, fine: int) -> float:
    """The pressure, to 1/256 Pa."""
    warmth = fine - 128_000
    offset = warmth * warmth * cal.p6 + (warmth * cal.p5 << 17) + (cal.p4 << 35)
    slope = (warmth * warmth * cal.p3 >> 8) + (warmth * cal.p2 << 12)
    slope = ((1 << 47) + slope) * cal.p1 >> 33
    if slope == 0:
        raise Broken("the sensor has no calibration")
    linear = ((1_048_576 - raw << 31) - offset) * 3125 // slope
    square = cal.p9 * (linear >> 13) * (linear >> 13) >> 25
    return ((linear + square + (cal.p8 * linear >> 19) >> 8) + (cal.p7 << 4)) / 256


def within(limits: tuple[float, float], value: float, unit: str) -> float:
    """``value``, if the sensor can have measured it."""
    if not limits[0] <= value <= limits[1]:
        raise Broken(f"the sensor gave {value:.1f} {unit}, which it cannot measure")
    return value
