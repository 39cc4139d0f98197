"""How the machine is: temperature of the processor, load, memory, uptime.

LED 0 shows the worst of them. The fan turns as fast as the processor is warm.
"""

from collections.abc import Callable
from contextlib import suppress

from althing.plugin import Absent, Colour, Fault, Reading, fan, leds, system

WORLD = "pi-monitor-plugin"

LED = 0
WELL = Colour(0, 64, 0)
STRAINED = Colour(64, 32, 0)
IN_NEED = Colour(64, 0, 0)
#: No value could be read.
UNKNOWN = Colour(16, 0, 16)

#: From these values on, the machine is strained, and in need. Uptime says nothing about that.
LIMITS = {
    # Degrees Celsius. A Raspberry Pi slows down at 80.
    "cpu-temperature": (65.0, 80.0),
    # Processes that wait for one of four cores.
    "load": (4.0, 8.0),
    # Percent in use.
    "memory": (80.0, 95.0),
}

#: The fan starts at the first temperature, and turns at full speed from the second on.
FAN_C = (50.0, 70.0)


def poll() -> list[Reading]:
    """Reads all four. What cannot be read has no value, and the others do."""
    readings = [
        read("cpu-temperature", "°C", system.cpu_temperature),
        read("load", "", system.load),
        read("memory", "%", memory_percent),
        read("uptime", "s", system.uptime),
    ]
    values = {reading.name: reading.value for reading in readings if reading.value is not None}
    # A fault of the LED or the fan must not cost the measurements.
    with suppress(Fault):
        leds.set(LED, health(values))
    with suppress(Fault):
        cool(values.get("cpu-temperature"))
    return readings


def read(name: str, unit: str, measure: Callable[[], float]) -> Reading:
    """One reading."""
    try:
        return Reading(name, round(measure(), 2), unit)
    except Fault as fault:
        return Reading.bad(name, unit, fault)


def memory_percent() -> float:
    """How much of the memory is in use."""
    memory = system.memory()
    if not memory.total_bytes:
        raise Absent("the machine does not say how much memory it has")
    return 100 - 100 * memory.available_bytes / memory.total_bytes


def health(values: dict[str, float]) -> Colour:
    """The colour of the worst value."""
    limits = [(values[name], *limits) for name, limits in LIMITS.items() if name in values]
    if not limits:
        return UNKNOWN
    if any(value >= need for value, _, need in limits):
        return IN_NEED
    if any(value >= strain for value, strain, _ in limits):
        return STRAINED
    return WELL


def cool(temperature: float | None) -> None:
    """Sets the fan. A processor of unknown temperature gets all of it."""
    start, full = FAN_C
    fan.set(1 if temperature is None else min(1, max(0, (temperature - start) / (full - start))))
