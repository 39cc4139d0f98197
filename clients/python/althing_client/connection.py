"""One HTTP connection to one node."""

import json
import socket
import ssl
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from ipaddress import ip_address
from selectors import EVENT_READ, DefaultSelector
from typing import Any
from urllib.parse import urlsplit

from . import liveness
from .errors import AlthingError, denied, refused, unavailable
from .liveness import WatchedSocket
from .types import Concluded

Headers = dict[str, str]
#: The answer of `GET /v1/identity`. It is empty if the server gives none.
Identity = dict[str, Any]


class Connection:
    """A connection to the node at `url`. After an error it is useless: bytes may be left in it."""

    def __init__(self, url: str, tls: ssl.SSLContext | None, headers: Headers) -> None:
        self.url, self._tls, self._headers = url, tls, headers
        parts = urlsplit(url)
        host = parts.hostname or ""
        if tls is None:
            self._http = HTTPConnection(host, parts.port or 80)
        else:
            self._http = HTTPSConnection(host, parts.port or 443, context=tls)
        # Only `connect` connects, so a caller knows whether a request can have left.
        self._http.auto_open = 0
        self._probe: Connection | None = None
        #: Whether the last upload has left in full. Until then, the node stores nothing.
        self.has_uploaded = False

    def connect(self, timeout_s: float, peer: tuple[Any, ...] | None = None) -> None:
        """Connects unless it is connected, to `peer` if given. A read may then take `timeout_s`."""
        with self._failures():
            if self._http.sock is None:
                self._http.sock = dial(self._http.host, self._http.port, peer, timeout_s)
                self._http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if self._tls:
                    plain, host = self._http.sock, self._http.host
                    self._http.sock = self._tls.wrap_socket(plain, server_hostname=host)
                elif not stays_on_this_machine(self._http.sock):
                    self.close()
                    raise denied(
                        f"node at {self.url}: is on another machine, and the connection is not "
                        "encrypted, so the token was not sent; use https"
                    )
            if isinstance(self._http.sock, WatchedSocket):
                self._http.sock.unwatch()
            self._http.sock.settimeout(timeout_s)

    def close(self) -> None:
        self._http.close()
        if self._probe:
            self._probe.close()

    def is_usable(self) -> bool:
        """Whether an idle connection is still good. If there is something to read, the node has closed it."""
        if self._http.sock is None:
            return False
        with DefaultSelector() as selector:
            selector.register(self._http.sock, EVENT_READ)
            return not selector.select(timeout=0)

    def identify(self) -> Identity:
        """Asks the node who it is, without the token."""
        with self._failures():
            self._http.request("GET", "/v1/identity")
            answer = self._http.getresponse().read()
        try:
            identity = json.loads(answer)
        except ValueError:
            return {}
        return identity if isinstance(identity, dict) else {}

    def watch(self, silence_s: float, learn: Callable[[Identity], None]) -> None:
        """Lets the node be silent for `silence_s`, as long as it says who it is when asked."""
        sock = self._http.sock
        assert isinstance(sock, WatchedSocket)
        with self._failures():
            # The realm's name soon leads to another member, whose answer would prove nothing.
            peer = sock.getpeername()
        probe = self._probe = self._probe or Connection(self.url, self._tls, {})

        def is_alive() -> bool:
            if not probe.is_usable():
                probe.close()
            with suppress(AlthingError):
                probe.connect(liveness.REACH_S, peer)
                learn(probe.identify())
                return True
            return False

        sock.watch(is_alive, silence_s)

    def send(self, method: str, path: str, headers: Headers, body: str = "") -> HTTPResponse:
        """Sends a request, and gives the answer unless it is a refusal."""
        with self._failures():
            self._http.request(method, path, body.encode(), self._headers | headers)
        return self._response()

    def upload(
        self, path: str, headers: Headers, pieces: Iterable[bytes], size: int | None
    ) -> Concluded:
        """Puts `pieces`. If reading them fails, the request breaks off, so the node stores nothing."""
        framing = (
            {"transfer-encoding": "chunked"} if size is None else {"content-length": str(size)}
        )
        self.has_uploaded = False
        with self._failures():
            self._http.putrequest("PUT", path)
            for name, value in (self._headers | headers | framing).items():
                self._http.putheader(name, value)
            self._http.endheaders()
        self.has_uploaded = all(map(self._offer, chunked(pieces) if size is None else pieces))
        concluded: Concluded = self.json(self._response())
        return concluded

    def receive(self, response: HTTPResponse, piece_bytes: int) -> Iterator[bytes]:
        """The body of `response`. It ends with an error unless all of it has arrived."""
        try:
            while piece := response.read(piece_bytes):
                yield piece
        except (OSError, HTTPException) as error:
            raise self._cut_off(error) from error
        # `read` with a size does not mind an early end.
        if response.length:
            raise self._cut_off(f"{response.length} bytes are missing")

    def json(self, response: HTTPResponse) -> Any:
        try:
            return json.load(response)
        except (OSError, HTTPException, ValueError) as error:
            raise self._cut_off(error) from error

    def _offer(self, piece: bytes) -> bool:
        """Sends a piece of an upload, and tells whether the node takes more."""
        with self._failures():
            try:
                self._http.send(piece)
            except TimeoutError:
                raise
            except OSError:
                # A node that refuses the file hangs up. Its answer says why.
                return False
        return True

    def _response(self) -> HTTPResponse:
        with self._failures():
            response = self._http.getresponse()
            if response.status == 200:
                return response
            answer = response.read()
        raise self._refusal(response.status, answer)

    def _cut_off(self, reason: object) -> AlthingError:
        return unavailable(f"node at {self.url}: its answer was cut off: {reason}")

    @contextmanager
    def _failures(self) -> Iterator[None]:
        """Turns what goes wrong with the connection into an `AlthingError`."""
        try:
            yield
        except ssl.SSLCertVerificationError as error:
            self.close()
            why = f"{error.verify_message}; name its certificate in ca_file"
            raise denied(f"node at {self.url}: {why}") from error
        except (OSError, HTTPException) as error:
            self.close()
            raise unavailable(f"node at {self.url}: {error or type(error).__name__}") from error

    def _refusal(self, status: int, answer: bytes) -> AlthingError:
        try:
            return refused(json.loads(answer))
        except (ValueError, KeyError, TypeError):
            return unavailable(f"node at {self.url}: answered with the HTTP status {status}")


def stays_on_this_machine(sock: socket.socket) -> bool:
    """The node applies the same rule, but only once the token has crossed the network."""
    peer: str = sock.getpeername()[0]
    return peer == sock.getsockname()[0] or ip_address(peer.removeprefix("::ffff:")).is_loopback


def dial(host: str, port: int, peer: tuple[Any, ...] | None, timeout_s: float) -> socket.socket:
    if peer is None:
        return socket.create_connection((host, port), timeout_s)
    # `create_connection` would drop the interface of a link-local address.
    sock = socket.socket(socket.AF_INET6 if ":" in peer[0] else socket.AF_INET)
    try:
        sock.settimeout(timeout_s)
        sock.connect(peer)
    except BaseException:
        sock.close()
        raise
    return sock


def chunked(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """A body of unknown size, as HTTP/1.1 frames it."""
    for piece in pieces:
        yield b"%x\r\n%b\r\n" % (len(piece), piece)
    yield b"0\r\n\r\n"
