"""The BME680 on the I²C bus: temperature, humidity, pressure, and the resistance of its gas sensor.

The formulas were checked against two drivers, that of Linux and pimoroni/bme680-python.
"""

import struct
from typing import NamedTuple

from althing.plugin import i2c
from althing.plugin._faults import Broken

__all__ = ["Measurement", "measure"]

CHIP_ID = 0x61

HEATER_C = 320
#: A multiple of 4.
HEATING_MS = 148
#: The longest time that a measurement takes: the heating, and all else.
MEASURING_MS = HEATING_MS + 40
#: Temperature twice, pressure four times, then sleep.
MEASURE_ONCE = 0b010_011_01
#: Humidity twice.
HUMIDITY_TWICE = 0b010
#: Gas, with the first heater setting.
MEASURE_GAS = 0x10

#: Bits of the results.
NEW_DATA = 0x80
GAS_VALID = 0x20
HEATER_STABLE = 0x10

#: The chip measures gas in 16 ranges, each half of the one before. These differ a little from that.
RANGE_OHM = 4_096_000_000
RANGES_OHM = {4: 255_744_255, 5: 127_110_228, 7: 32_258_064, 8: 16_016_016}
RANGE_GAIN = 2_147_483_647
RANGE_GAINS = {
    5: 2_126_008_810,
    7: 2_130_303_777,
    10: 2_143_188_679,
    11: 2_136_746_228,
    13: 2_126_008_810,
}

#: What the sensor is made for. Anything else is no measurement.
TEMPERATURE_C = (-40.0, 85.0)
PRESSURE_HPA = (300.0, 1100.0)

ROOM_C = 20.0


class Measurement(NamedTuple):
    """What the chip measures at once."""

    celsius: float
    humidity_percent: float
    pressure_hpa: float
    gas_ohms: int | None
    """None if the heater has not reached its temperature."""


class Calibration(NamedTuple):
    """What the factory measured, in the order of the registers. The data sheet has the names."""

    t2: int
    t3: int
    p1: int
    p2: int
    p3: int
    p4: int
    p5: int
    p7: int
    p6: int
    p8: int
    p9: int
    p10: int
    h2_high: int
    h1_h2_low: int
    h1_high: int
    h3: int
    h4: int
    h5: int
    h6: int
    h7: int
    t1: int
    g2: int
    g1: int
    g3: int
    heat_value: int
    heat_range: int
    range_error: int


def measure(address: int, ambient_c: float = ROOM_C) -> Measurement:
    """Measures once, which takes 0.2 s. The heater's setting depends on ``ambient_c``."""
    cal = read_calibration(address)
    data = read_results(address, cal, ambient_c)
    fine = fine_temperature(cal, int.from_bytes(data[5:8]) >> 4)
    celsius = within(TEMPERATURE_C, (fine * 5 + 128 >> 8) / 100, "°C")
    pressure = within(PRESSURE_HPA, pascals(cal, int.from_bytes(data[2:5]) >> 4, fine) / 100, "hPa")
    humidity = percent(cal, int.from_bytes(data[8:10]), fine)
    gas = None
    if data[14] & GAS_VALID and data[14] & HEATER_STABLE:
        gas = ohms(cal, int.from_bytes(data[13:15]) >> 6, data[14] & 0x0F)
    return Measurement(celsius, round(humidity, 2), round(pressure, 2), gas)


def read_calibration(address: int) -> Calibration:
    """Read each time: somebody may have put in another sensor."""
    chip = i2c.write_read(address, b"\xd0", 1)[0]
    if chip != CHIP_ID:
        raise Broken(f"the chip has the id {chip:#04x}, which is no BME680")
    return Calibration(
        *struct.unpack("<hbxHhbxhhbbxxhhB", i2c.write_read(address, b"\x8a", 23)),
        *struct.unpack("<BBBbbbBbHhbb", i2c.write_read(address, b"\xe1", 14)),
        *struct.unpack("<bxBxb", i2c.write_read(address, b"\x00", 5)),
    )


def read_results(address: int, cal: Calibration, ambient_c: float) -> bytes:
    """The registers from 0x1d on, after a measurement."""
    settings = {
        0x72: HUMIDITY_TWICE,
        0x75: 0,
        0x5A: heater_setting(cal, HEATER_C, ambient_c),
        0x64: 1 << 6 | HEATING_MS // 4,
        0x70: 0,
        0x71: MEASURE_GAS,
        # Starts it, so it is the last one.
        0x74: MEASURE_ONCE,
    }
    steps: list[i2c.Step] = [i2c.Write(bytes(setting)) for setting in settings.items()]
    steps += [i2c.Delay(MEASURING_MS), i2c.Write(b"\x1d"), i2c.Read(15)]
    data = i2c.run(address, steps)
    if not data[0] & NEW_DATA:
        raise Broken("the sensor has not measured in time")
    return data


def heater_setting(cal: Calibration, target: int, ambient_c: float) -> int:
    """What the chip wants to hear for a temperature in degrees Celsius."""
    slope = ((cal.g2 + 154_009) * target * 5 // 100 + 3_276_800) // 10
    resistance = int(ambient_c) * cal.g3 // 1_000 * 256 + (cal.g1 + 784) * slope // 2
    resistance //= ((cal.heat_range >> 4 & 3) + 4) * (131 * cal.heat_value + 65_536)
    return min(255, max(0, ((resistance - 250) * 34 + 50) // 100))


def fine_temperature(cal: Calibration, raw: int) -> int:
    """The temperature in units of 1/5120 °C, which all else depends on."""
    offset = (raw >> 3) - (cal.t1 << 1)
    square = (offset >> 1) * (offset >> 1) >> 12
    return (offset * cal.t2 >> 11) + (square * (cal.t3 << 4) >> 14)


def pascals(cal: Calibration, raw: int, fine: int) -> int:
    """The pressure."""
    warmth = (fine >> 1) - 64_000
    square = (warmth >> 2) * (warmth >> 2)
    offset = ((square >> 11) * cal.p6 >> 2) + (warmth * cal.p5 << 1)
    offset = (offset >> 2) + (cal.p4 << 16)
    slope = ((square >> 13) * (cal.p3 << 5) >> 3) + (cal.p2 * warmth >> 1) >> 18
    slope = (32_768 + slope) * cal.p1 >> 15
    if slope == 0:
        raise Broken("the sensor has no calibration")
    linear = ((1_048_576 - raw - (offset >> 12)) * 3_125 << 1) // slope
    bend = cal.p9 * ((linear >> 3) * (linear >> 3) >> 13) >> 12
    bend += (linear >> 2) * cal.p8 >> 13
    bend += (linear >> 8) ** 3 * cal.p10 >> 17
    return linear + (bend + (cal.p7 << 7) >> 4)


def percent(cal: Calibration, raw: int, fine: int) -> float:
    """The relative humidity."""
    h1 = cal.h1_high << 4 | cal.h1_h2_low & 0x0F
    h2 = cal.h2_high << 4 | cal.h1_h2_low >> 4
    warmth = fine * 5 + 128 >> 8
    offset = raw - (h1 << 4) - (warmth * cal.h3 // 100 >> 1)
    slope = warmth * cal.h4 // 100 + (warmth * (warmth * cal.h5 // 100) >> 6) // 100 + (1 << 14)
    linear = offset * (h2 * slope >> 10)
    bend = (cal.h6 << 7) + warmth * cal.h7 // 100 >> 4
    square = (linear >> 14) * (linear >> 14) >> 10
    thousandths = (linear + (bend * square >> 1) >> 10) * 1_000 >> 12
    return min(100.0, max(0.0, thousandths / 1_000))


def ohms(cal: Calibration, raw: int, span: int) -> int:
    """The resistance of the layer, measured in the range ``span``."""
    gain = (1_340 + 5 * (cal.range_error >> 4)) * RANGE_GAINS.get(span, RANGE_GAIN) >> 16
    divisor = (raw << 15) - (1 << 24) + gain
    scale = RANGES_OHM.get(span, RANGE_OHM >> span)
    return ((scale * gain >> 9) + (divisor >> 1)) // divisor


def within(limits: tuple[float, float], value: float, unit: str) -> float:
    """``value``, if the sensor can have measured it."""
    if not limits[0] <= value <= limits[1]:
        raise Broken(f"the sensor gave {value:.1f} {unit}, which it cannot measure")
    return value
