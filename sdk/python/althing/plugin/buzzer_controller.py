"""The buzzer, under the names that other hosts of sensors use.

An absent or denied buzzer stays silent and raises nothing; ``althing plugins`` shows a denial.
"""

import time
from contextlib import suppress
from typing import TYPE_CHECKING

from althing.plugin import buzzer
from althing.plugin._faults import Fault
from althing.plugin._offered import refuse_others

__all__ = ["beep", "buzz"]

#: The other hosts switch a buzzer that has one tone.
TONE_HZ = 2_000


def buzz(duration_ms: int) -> None:
    """Sounds once, and returns at once."""
    beep(1, duration_ms, 0)


def beep(count: int, duration_ms: int, interval_ms: int) -> None:
    """Sounds ``count`` times, with pauses between. Returns when the last sound begins."""
    with suppress(Fault):
        for number in range(count):
            if number > 0:
                time.sleep((duration_ms + interval_ms) / 1_000)
            buzzer.beep(TONE_HZ, duration_ms)


# A type checker would accept every name of a module with `__getattr__`.
if not TYPE_CHECKING:
    __getattr__ = refuse_others("buzzer_controller", __all__)
