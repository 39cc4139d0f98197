"""The time zones of a component, which has no files to read them from when it runs.

They are those of its build, on every node. Imported only by a component that needs them.
"""

import functools
import io
import os
import zoneinfo
from zoneinfo import _common

import tzdata


def provide() -> None:
    """Makes the package ``tzdata`` all that :mod:`zoneinfo` knows, and keeps it in memory."""
    zones = by_name()

    def load(key: str) -> io.BytesIO:
        if key not in zones:
            raise zoneinfo.ZoneInfoNotFoundError(f"No time zone found with key {key}")
        return io.BytesIO(zones[key])

    zoneinfo.reset_tzpath(())
    # What `zoneinfo` calls when no file has the zone, in C as in Python.
    _common.load_tzdata = load  # type: ignore[assignment]
    zoneinfo.available_timezones = lambda: set(zones)
    # A version of Python that asks in another way fails the build here, and no call later.
    zoneinfo.ZoneInfo.no_cache("UTC")


@functools.cache
def by_name() -> dict[str, bytes]:
    """The data of each zone in the package ``tzdata``."""
    package = os.path.dirname(tzdata.__file__)
    zones: dict[str, bytes] = {}
    # Many zones have two names or more.
    kept: dict[bytes, bytes] = {}
    with open(f"{package}/zones", encoding="utf-8") as names:
        for name in names.read().split():
            with open(f"{package}/zoneinfo/{name}", "rb") as file:
                data = file.read()
            zones[name] = kept.setdefault(data, data)
    return zones
