"""What a plugin of the WASI Python Host exports, and how its values map to readings."""

import json
import math
import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, fields
from typing import NamedTuple

from althing.plugin._readings import Measured, Reading


@dataclass
class Dht22Reading:
    """One measurement of a DHT22, in degrees Celsius and percent."""

    sensor_id: str
    temperature: float
    humidity: float
    timestamp_ms: int


@dataclass
class Bme680Reading:
    """One measurement of a BME680. The pressure is in hPa, the resistance in kΩ."""

    sensor_id: str
    temperature: float
    humidity: float
    pressure: float
    gas_resistance: float
    iaq_score: int
    iaq_accuracy: int
    timestamp_ms: int


@dataclass
class PiStats:
    """The health of the machine."""

    cpu_temp: float
    cpu_usage: float
    memory_used_mb: int
    memory_total_mb: int
    uptime_seconds: int
    timestamp_ms: int


class Dht22Logic(ABC):
    """The interface ``dht22-logic``."""

    @abstractmethod
    def poll(self) -> list[Dht22Reading]: ...


class Bme680Logic(ABC):
    """The interface ``bme680-logic``."""

    @abstractmethod
    def poll(self) -> list[Bme680Reading]: ...


class PiMonitorLogic(ABC):
    """The interface ``pi-monitor-logic``."""

    @abstractmethod
    def poll(self) -> PiStats: ...


class OledLogic(ABC):
    """The interface ``oled-logic``."""

    @abstractmethod
    def update(self, sensor_data: str) -> None: ...


class DashboardLogic(ABC):
    """The interface ``dashboard-logic``."""

    @abstractmethod
    def render(self, sensor_data: str) -> str: ...


Record = Dht22Reading | Bme680Reading | PiStats


class Series(NamedTuple):
    """The reading that a field of a record becomes."""

    name: str
    unit: str
    factor: int = 1
    """Turns the unit of the field into ``unit``."""
    doubt: str = ""
    """Why the reading is always uncertain."""


#: By field. The names and units are those of the shipped plugins, so that either kind of display
#: works with either kind of driver.
SERIES = {
    "temperature": Series("temperature", "°C"),
    "humidity": Series("humidity", "%"),
    "pressure": Series("pressure", "hPa"),
    "gas_resistance": Series("gas", "Ω", factor=1_000),
    "iaq_score": Series("iaq", ""),
    "iaq_accuracy": Series("iaq-accuracy", ""),
    "cpu_temp": Series("cpu-temperature", "°C"),
    "cpu_usage": Series("cpu-usage", "%", doubt="estimated from the load, for four cores"),
    "memory_used_mb": Series("memory-used", "MiB"),
    "memory_total_mb": Series("memory-total", "MiB"),
    "uptime_seconds": Series("uptime", "s"),
}
_FIELDS = {(series.name, series.unit): field for field, series in SERIES.items()}

#: Characters of a sensor's id in the name of a reading. The longest name of a series must fit too.
ID_CHARS_MAX = 48


class Records:
    """Turns the records of one plugin into readings.

    Once the plugin has reported two sensors, every name begins with the sensor's id. That also
    holds in a poll in which only one of them answers, so that their series stay apart.
    """

    def __init__(self) -> None:
        self._first_id: str | None = None
        self._has_several = False

    def expand(self, polled: list[object]) -> Iterator[object]:
        """``polled``, with readings in the place of each record."""
        for record in polled:
            if isinstance(record, Dht22Reading | Bme680Reading):
                self._note(record.sensor_id)
        for item in polled:
            if isinstance(item, Record):
                yield from _readings(item, self._prefix(item))
            else:
                yield item

    def _note(self, sensor_id: str) -> None:
        if self._first_id is None:
            self._first_id = sensor_id
        self._has_several |= sensor_id != self._first_id

    def _prefix(self, record: Record) -> str:
        if isinstance(record, PiStats) or not self._has_several:
            return ""
        return re.sub(r"[^a-z0-9_]+", "-", record.sensor_id.lower())[-ID_CHARS_MAX:] + "-"


def _readings(record: Record, prefix: str) -> Iterator[Reading]:
    # A plugin without a clock writes zero.
    time_us = int(record.timestamp_ms * 1_000) or None
    for field in fields(record):
        if field.name not in SERIES:
            continue
        series, value = SERIES[field.name], getattr(record, field.name)
        if not isinstance(value, int | float):
            raise TypeError(f"{type(record).__name__}.{field.name} must be a number, not {value!r}")
        name = prefix + series.name
        if not math.isfinite(value):
            yield Reading.bad(name, series.unit, f"the plugin returned {value}")
        elif series.doubt:
            yield Reading(
                name, value * series.factor, series.unit, "uncertain", series.doubt, time_us
            )
        else:
            yield Reading(name, value * series.factor, series.unit, time_us=time_us)


def sensor_data(readings: Iterable[Measured]) -> str:
    """The JSON for a display or a page: an object for each plugin, with the fields of its record.

    This format cannot mark a value as bad or stale, so such values are left out.
    """
    plugins: dict[str, dict[str, float]] = {}
    for reading in readings:
        if reading.value is None or reading.stale:
            continue
        field = _FIELDS.get((reading.name, reading.unit))
        value = reading.value / SERIES[field].factor if field else reading.value
        plugin = plugins.setdefault("pi" if reading.plugin == "pi-monitor" else reading.plugin, {})
        # Displays print counts such as `iaq_score` as they come, and expect no ".0".
        plugin[field or reading.name] = int(value) if value == int(value) else value
    return json.dumps(plugins)


def sensor_data_of_page(text: str) -> str:
    """The same, from the JSON that the host gives to a page."""
    readings = json.loads(text)["readings"]
    return sensor_data(Measured(*(one[name] for name in Measured._fields)) for one in readings)
