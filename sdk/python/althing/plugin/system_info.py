"""The machine, under the names that other hosts of sensors use."""

from typing import TYPE_CHECKING

from althing.plugin import system
from althing.plugin._offered import refuse_others

__all__ = ["get_cpu_usage", "get_memory_usage", "get_uptime"]

#: Those of a Raspberry Pi. The host does not tell a plugin how many there are.
CORES = 4


def get_memory_usage() -> tuple[int, int]:
    """Used and total memory, in MiB."""
    total_bytes, available_bytes = system.memory()
    return (total_bytes - available_bytes) >> 20, total_bytes >> 20


def get_cpu_usage() -> float:
    """An estimate in percent: how much of four cores the load of the last minute fills."""
    return min(100.0, 100 * system.load() / CORES)


def get_uptime() -> int:
    """Seconds since the machine started."""
    return system.uptime()


# A type checker would accept every name of a module with `__getattr__`.
if not TYPE_CHECKING:
    __getattr__ = refuse_others("system_info", __all__)
