"""The BME680 at the I2C address 0x77: temperature, humidity, pressure, and how clean the air is.

The chip heats a layer whose resistance falls when there are vapours in the air. The index ``iaq``
compares this resistance with that of the cleanest air of the last days: it is 0 in air as clean as
that, and each halving of the resistance adds 100, up to 500. Other products calculate an index of
the same name in other ways. LED 2 shows it, and the buzzer tells when the air turns bad.
"""

import math
import time
from contextlib import suppress
from typing import Any

from althing.plugin import Colour, Fault, Reading, bme680, buzzer, leds, log

WORLD = "bme680-plugin"

ADDRESS = 0x77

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


def poll() -> list[Reading]:
    """Measures once. The chip sleeps in between."""
    global ambient
    try:
        ambient, humidity, pressure, resistance = bme680.measure(ADDRESS, ambient)
    except Fault as fault:
        show(None)
        units = {"temperature": "°C", "humidity": "%", "pressure": "hPa", "gas": "Ω", "iaq": ""}
        return [Reading.bad(name, unit, fault) for name, unit in units.items()]
    return [
        Reading("temperature", ambient, "°C"),
        Reading("humidity", humidity, "%"),
        Reading("pressure", pressure, "hPa"),
        *air(resistance),
    ]


def air(resistance: int | None) -> list[Reading]:
    """The resistance, and the index."""
    if resistance is None:
        show(None)
        reason = "the heater has not reached its temperature"
        return [Reading.bad("gas", "Ω", reason), Reading.bad("iaq", "", reason)]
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
