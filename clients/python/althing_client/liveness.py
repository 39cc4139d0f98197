"""Tells a dead machine from a slow member. On an open connection, both are silent."""

import ssl
from collections.abc import Callable
from functools import partial
from time import monotonic
from typing import Any

#: How long a member may take to accept a connection, or to say who it is.
REACH_S = 5.0
#: After this much silence, the member is asked over a second connection whether it lives.
QUIET_S = 2.0
#: It is dead if it fails to answer for so long. A member that shuts down refuses the question,
#: and needs 5 seconds to finish its requests.
DOUBT_S = 6.0
#: A member that answered so recently is taken to be alive.
FRESH_S = 1.0
#: A member that is never silent is asked all the same, because its answer names new members.
REFRESH_S = 30.0


class WatchedSocket(ssl.SSLSocket):
    """A socket that waits only as long as its peer lives. It needs no thread for that."""

    _is_alive: Callable[[], bool] | None = None

    def watch(self, is_alive: Callable[[], bool], silence_s: float) -> None:
        """From now on, a read or a write may take `silence_s` if `is_alive` agrees."""
        self.settimeout(min(QUIET_S, silence_s))
        self._is_alive, self._silence_s = is_alive, silence_s
        self._refresh_at = monotonic() + REFRESH_S

    def unwatch(self) -> None:
        self._is_alive = None

    def recv_into(self, *args: Any, **options: Any) -> int:
        if self._is_alive and monotonic() >= self._refresh_at:
            self._refresh_at = monotonic() + REFRESH_S
            self._is_alive()
        return self._patiently(partial(super().recv_into, *args, **options))

    def send(self, *args: Any, **options: Any) -> int:
        return self._patiently(partial(super().send, *args, **options))

    def _patiently(self, transfer: Callable[[], int]) -> int:
        if self._is_alive is None:
            return transfer()
        began = monotonic()
        doubted_since: float | None = None
        while True:
            try:
                return transfer()
            except TimeoutError:
                now = monotonic()
                if now - began >= self._silence_s:
                    raise
                if doubted_since is not None and now - doubted_since >= DOUBT_S:
                    raise TimeoutError("its machine has fallen silent") from None
            if self._is_alive():
                doubted_since = None
            elif doubted_since is None:
                doubted_since = now
