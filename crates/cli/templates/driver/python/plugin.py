"""Reads an AHT20 thermometer, and remembers the lowest temperature."""

from typing import TypedDict

from althing.plugin import Broken, Fault, Reading, i2c

ADDRESS = 0x38
MEASURE = b"\xac\x33\x00"
MEASURING_MS = 85
#: A bit of the first byte of the answer.
BUSY = 0x80


class State(TypedDict):
    """JSON values only."""

    lowest: float | None
    count: int


#: The node keeps this variable over a reload and a restart.
state: State = {"lowest": None, "count": 0}


def poll() -> list[Reading]:
    """The node calls this function once a cycle."""
    try:
        celsius = measure()
    except Fault as fault:
        return [Reading.bad("temperature", "°C", fault)]
    state["count"] += 1
    if state["lowest"] is None or celsius < state["lowest"]:
        state["lowest"] = celsius
    return [
        Reading("temperature", celsius, "°C"),
        Reading("lowest", state["lowest"], "°C"),
        Reading("count", state["count"]),
    ]


def measure() -> float:
    """Degrees Celsius. One `run` keeps the bus, so no other plugin disturbs the measurement."""
    data = i2c.run(ADDRESS, [i2c.Write(MEASURE), i2c.Delay(MEASURING_MS), i2c.Read(6)])
    if data[0] & BUSY:
        raise Broken("the sensor has not measured in time")
    # The last 20 bits span -50 to 150 °C.
    raw = int.from_bytes(data[3:6]) & 0xFFFFF
    return round(raw * 200 / (1 << 20) - 50, 2)
