"""The BME680 at the I2C address 0x77: temperature, humidity, pressure, and how clean the air is.

The chip heats a layer whose resistance falls when there are vapours in the air. The index ``iaq``
compares this resistance with that of the cleanest air of the last days: it is 0 in air as clean as
that, and each halving of the resistance adds 100, up to 500. Other products calculate an index of
the same name in other ways. LED 2 shows it, and the buzzer tells when the air turns bad.

The formulas were checked against two drivers, that of Linux and pimoroni/bme680-python.
"""

import math
import struct
import time
from contextlib import suppress
from typing import Any, NamedTuple

from althing.plugin import Broken, Colour, Fault, Reading, buzzer, i2c, leds, log

WORLD = "bme680-plugin"

ADDRESS = 0x77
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

#: Until the layer is clean, its resistance says little.
BURN_IN_S = 5 * 60
#: After a longer pause the layer has to burn in again.
PAUSE_S_MAX = 10 * 60
#: Before that, the cleanest air may be one that is not clean.
LEARNING_S = 4 * 3_600
#: The baseline follows cleaner air within minutes, and forgets it within days.
RISE_S = 10 * 60
FALL_S = 7 * 24 * 3_600

IAQ_MAX = 500.0
#: The alarm starts at the first index, and ends at the second.
ALARM_FROM, ALARM_UNTIL = 250.0, 150.0
ALARM_HZ, ALARM_MS = 2_000, 800

LED = 2
#: Colours, each for an index below this one.
COLOURS = ((75.0, Colour(0, 64, 0)), (ALARM_FROM, Colour(64, 32, 0)))
BAD_AIR = Colour(64, 0, 0)
#: There is no index, or not yet.
UNKNOWN = Colour(16, 0, 16)

state: dict[str, Any] = {
    # Ohms in the cleanest air of the last days.
    "baseline": None,
    # When gas was measured last, in seconds since 1970.
    "measured": 0.0,
    # How long the layer is warm without a pause, and how long the baseline has been learnt.
    "warm_s": 0.0,
    "learnt_s": 0.0,
    "alarm": False,
}
#: The heater's setting depends on the air around it. At first it is taken for a room's.
ambient = 20.0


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


def poll() -> list[Reading]:
    """Measures once. The chip sleeps in between."""
    global ambient
    try:
        calibration = read_calibration()
        data = measure(calibration)
        fine = fine_temperature(calibration, int.from_bytes(data[5:8]) >> 4)
        ambient = within(TEMPERATURE_C, (fine * 5 + 128 >> 8) / 100, "°C")
        pressure = pascals(calibration, int.from_bytes(data[2:5]) >> 4, fine) / 100
        pressure = within(PRESSURE_HPA, pressure, "hPa")
    except Fault as fault:
        show(None)
        units = {"temperature": "°C", "humidity": "%", "pressure": "hPa", "gas": "Ω", "iaq": ""}
        return [Reading.bad(name, unit, fault) for name, unit in units.items()]
    humidity = percent(calibration, int.from_bytes(data[8:10]), fine)
    return [
        Reading("temperature", ambient, "°C"),
        Reading("humidity", round(humidity, 2), "%"),
        Reading("pressure", round(pressure, 2), "hPa"),
        *air(calibration, data[13:15]),
    ]


def read_calibration() -> Calibration:
    """Read each time: somebody may have put in another sensor."""
    chip = i2c.write_read(ADDRESS, b"\xd0", 1)[0]
    if chip != CHIP_ID:
        raise Broken(f"the chip has the id {chip:#04x}, which is no BME680")
    return Calibration(
        *struct.unpack("<hbxHhbxhhbbxxhhB", i2c.write_read(ADDRESS, b"\x8a", 23)),
        *struct.unpack("<BBBbbbBbHhbb", i2c.write_read(ADDRESS, b"\xe1", 14)),
        *struct.unpack("<bxBxb", i2c.write_read(ADDRESS, b"\x00", 5)),
    )


def measure(cal: Calibration) -> bytes:
    """The registers from 0x1d on, after a measurement."""
    settings = {
        0x72: HUMIDITY_TWICE,
        0x75: 0,
        0x5A: heater_setting(cal, HEATER_C),
        0x64: 1 << 6 | HEATING_MS // 4,
        0x70: 0,
        0x71: MEASURE_GAS,
        # Starts it, so it is the last one.
        0x74: MEASURE_ONCE,
    }
    steps: list[i2c.Step] = [i2c.Write(bytes(setting)) for setting in settings.items()]
    steps += [i2c.Delay(MEASURING_MS), i2c.Write(b"\x1d"), i2c.Read(15)]
    data = i2c.run(ADDRESS, steps)
    if not data[0] & NEW_DATA:
        raise Broken("the sensor has not measured in time")
    return data


def heater_setting(cal: Calibration, target: int) -> int:
    """What the chip wants to hear for a temperature in degrees Celsius."""
    slope = ((cal.g2 + 154_009) * target * 5 // 100 + 3_276_800) // 10
    resistance = int(ambient) * cal.g3 // 1_000 * 256 + (cal.g1 + 784) * slope // 2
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


def air(cal: Calibration, data: bytes) -> list[Reading]:
    """The resistance, and the index."""
    if not (data[1] & GAS_VALID and data[1] & HEATER_STABLE):
        show(None)
        reason = "the heater has not reached its temperature"
        return [Reading.bad("gas", "Ω", reason), Reading.bad("iaq", "", reason)]
    resistance = ohms(cal, int.from_bytes(data) >> 6, data[1] & 0x0F)
    passed = seconds_heated()
    if state["warm_s"] < BURN_IN_S:
        show(None)
        reason = "the sensor warms up"
        return [Reading.uncertain("gas", resistance, "Ω", reason), Reading.bad("iaq", "", reason)]
    learn(resistance, passed)
    index = min(IAQ_MAX, max(0.0, 100 * math.log2(state["baseline"] / resistance)))
    warn(index)
    show(index)
    gas, iaq = Reading("gas", resistance, "Ω"), Reading("iaq", round(index, 1))
    if state["learnt_s"] < LEARNING_S:
        iaq = Reading.uncertain(
            "iaq", round(index, 1), "", "the sensor still learns what clean air is"
        )
    return [gas, iaq]


def seconds_heated() -> float:
    """Since the last measurement of gas. After a long pause, or when the clock was set, none."""
    now = time.time()
    passed = now - state["measured"]
    if not 0 <= passed <= PAUSE_S_MAX:
        passed = state["warm_s"] = 0.0
    state["measured"] = now
    state["warm_s"] += passed
    return float(passed)


def learn(resistance: int, passed: float) -> None:
    """Moves the baseline towards ``resistance``."""
    baseline = state["baseline"] or resistance
    pace_s = RISE_S if resistance > baseline else FALL_S
    state["baseline"] = baseline + (resistance - baseline) * min(1.0, passed / pace_s)
    state["learnt_s"] += passed


def warn(index: float) -> None:
    """Sounds once when the air turns bad."""
    if index >= ALARM_FROM and not state["alarm"]:
        state["alarm"] = True
        log.warn(f"the air is bad: the index is {index:.0f}")
        with suppress(Fault):
            buzzer.beep(ALARM_HZ, ALARM_MS)
    elif index <= ALARM_UNTIL and state["alarm"]:
        state["alarm"] = False
        log.info(f"the air is better: the index is {index:.0f}")


def show(index: float | None) -> None:
    """Sets the LED. Its fault must not cost the measurement."""
    colour = UNKNOWN
    if index is not None:
        colour = next((colour for below, colour in COLOURS if index < below), BAD_AIR)
    # The LED stays red for as long as the alarm lasts.
    if index is not None and state["alarm"]:
        colour = BAD_AIR
    with suppress(Fault):
        leds.set(LED, colour)
