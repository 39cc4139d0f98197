"""The connections to one member. They are kept, because each new one costs a handshake."""

import ssl
from collections.abc import Callable
from time import monotonic
from typing import NamedTuple

from . import liveness
from .connection import Connection, Headers, Identity
from .errors import unavailable


class Idle(NamedTuple):
    connection: Connection
    since: float


class Member:
    """The node at `url`. Threads may share it.

    With `realm`, it gets no request unless it says that it belongs to that realm.
    """

    def __init__(
        self, url: str, tls: ssl.SSLContext | None, headers: Headers, realm: str | None
    ) -> None:
        self._idle: list[Idle] = []
        self.url, self._tls, self._headers, self._realm = url, tls, headers, realm
        #: What the node here last gave as its address. It differs if `url` has the realm's name.
        self.own_url = url
        #: When it failed, or 0 if it has served since.
        self.failed_at = 0.0
        #: Whether it has said that the realm honours idempotency keys.
        self.takes_keys = False
        self._greeted_at = 0.0

    def __del__(self) -> None:
        for connection, _ in self._idle:
            connection.close()

    def take(
        self, silence_s: float, learn: Callable[[Identity], None] | None, needs_identity: bool
    ) -> Connection:
        """A connection for one request. If this fails, neither the request nor the token has left.

        With `learn`, the client has other members to go to, and does not wait for a dead machine.
        """
        connection, idle_since = self._kept() or (self._new(), None)
        # Plain HTTP proves nothing, and stays on this machine, where the dead refuse connections.
        if learn is None or self._tls is None:
            connection.connect(silence_s)
            if needs_identity and not self.takes_keys:
                self._greet(connection)
                connection.connect(silence_s)
            return connection
        reach_s = min(liveness.REACH_S, silence_s)
        try:
            if idle_since is None or self._is_greeting_due(idle_since):
                connection.connect(reach_s)
                learn(self._greet(connection))
            # A proxy may have hung up after the greeting.
            connection.connect(reach_s)
            connection.watch(silence_s, learn)
        except BaseException:
            connection.close()
            raise
        return connection

    def keep(self, connection: Connection) -> None:
        """Takes back a connection whose last answer was read to its end."""
        self._idle.append(Idle(connection, monotonic()))

    def _is_greeting_due(self, idle_since: float) -> bool:
        # An action that is sent to a machine that died in the meantime would be in doubt.
        now = monotonic()
        return now - idle_since >= liveness.FRESH_S or now - self._greeted_at >= liveness.REFRESH_S

    def _greet(self, connection: Connection) -> Identity:
        identity = connection.identify()
        if self._realm is not None and identity.get("realm") != self._realm:
            raise unavailable(f"node at {self.url}: does not answer for the realm of the token")
        self._greeted_at = monotonic()
        self.takes_keys = identity.get("takes_idempotency_keys") is True
        self.own_url = str(identity.get("url", self.url))
        return identity

    def _new(self) -> Connection:
        return Connection(self.url, self._tls, self._headers)

    def _kept(self) -> Idle | None:
        while True:
            try:
                idle = self._idle.pop()
            except IndexError:
                return None
            if idle.connection.is_usable():
                return idle
            idle.connection.close()
