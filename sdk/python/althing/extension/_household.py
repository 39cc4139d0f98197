"""The events of schedules and sensors."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Firing:
    """One of the manifest's ``schedules`` is due."""

    name: str
    due_us: int
    """The scheduled time, in microseconds since the Unix epoch."""
    id: str
    """Stays the same if the firing is delivered again. Use it as an idempotency key."""


@dataclass(frozen=True)
class Reading:
    """A new measurement in one of the manifest's ``readings``."""

    series: str
    value: float | None
    """``None`` if the quality is ``bad``."""
    time_us: int
    """The time of the measurement, in microseconds since the Unix epoch."""
    unit: str = ""
    quality: str = "good"
    """``good``, ``uncertain`` or ``bad``."""
    stale: bool = False
    """Whether three measurements have been missed since this one."""
    undated: bool = False
    """Whether the age of the value is unknown, as with a retained MQTT message."""
