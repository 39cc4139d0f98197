"""HTTP connections to one node. They are kept, because each new one costs a handshake."""

import json
import ssl
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from selectors import EVENT_READ, DefaultSelector
from socket import socket
from typing import Any
from urllib.parse import urlsplit

from .errors import AlthingError, refused, unavailable
from .types import Concluded

Headers = dict[str, str]


class Connections:
    """Connections to the node at `url`. Threads may share them."""

    def __init__(self, url: str, token: str, ca_file: str | None, timeout_s: float) -> None:
        self._idle: list[HTTPConnection] = []
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or parts.hostname is None:
            message = f"url {url!r}: is no address; write it like http://127.0.0.1:3000"
            raise AlthingError({"kind": "invalid", "message": message})
        self._url, self._host, self._port = url, parts.hostname, parts.port
        self._headers = {"authorization": f"Bearer {token.strip()}"}
        self._timeout_s = timeout_s
        self._tls = trust(ca_file) if parts.scheme == "https" else None

    def __del__(self) -> None:
        for connection in self._idle:
            connection.close()

    def call(self, path: str, body: Any) -> Any:
        """Posts JSON, and gives the JSON of the answer."""
        with self.borrow() as connection:
            return self._json(self.send(connection, "POST", path, {}, json.dumps(body)))

    @contextmanager
    def borrow(self) -> Iterator[HTTPConnection]:
        """A connection for one request. After an error it is closed, because bytes may be left in it."""
        connection = self._take()
        try:
            yield connection
        except BaseException:
            connection.close()
            raise
        self._idle.append(connection)

    def upload(
        self, path: str, headers: Headers, pieces: Iterable[bytes], size: int | None
    ) -> Concluded:
        """Puts `pieces`. If reading them fails, the request breaks off, so the node stores nothing."""
        framing = (
            {"transfer-encoding": "chunked"} if size is None else {"content-length": str(size)}
        )
        with self.borrow() as connection:
            with self._failures(connection):
                connection.putrequest("PUT", path)
                for name, value in (self._headers | headers | framing).items():
                    connection.putheader(name, value)
                connection.endheaders()
            for piece in chunked(pieces) if size is None else pieces:
                try:
                    connection.send(piece)
                except OSError:
                    # A node that refuses the file hangs up. Its answer says why.
                    break
            concluded: Concluded = self._json(self._response(connection))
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

    def open(self, timeout_s: float) -> HTTPConnection:
        """A new connection, on which each read may take `timeout_s`."""
        if self._tls is None:
            return HTTPConnection(self._host, self._port, timeout=timeout_s)
        return HTTPSConnection(self._host, self._port, timeout=timeout_s, context=self._tls)

    def send(
        self, connection: HTTPConnection, method: str, path: str, headers: Headers, body: str = ""
    ) -> HTTPResponse:
        """Sends a request, and gives the answer unless it is a refusal."""
        with self._failures(connection):
            connection.request(method, path, body.encode(), self._headers | headers)
        return self._response(connection)

    def _response(self, connection: HTTPConnection) -> HTTPResponse:
        with self._failures(connection):
            response = connection.getresponse()
            if response.status == 200:
                return response
            answer = response.read()
        connection.close()
        raise self._refusal(response.status, answer)

    def _json(self, response: HTTPResponse) -> Any:
        try:
            return json.load(response)
        except (OSError, HTTPException, ValueError) as error:
            raise self._cut_off(error) from error

    def _cut_off(self, reason: object) -> AlthingError:
        return unavailable(f"node at {self._url}: its answer was cut off: {reason}")

    @contextmanager
    def _failures(self, connection: HTTPConnection) -> Iterator[None]:
        """Turns what goes wrong with `connection` into an `AlthingError`."""
        try:
            yield
        except ssl.SSLCertVerificationError as error:
            connection.close()
            why = f"{error.verify_message}; name its certificate in ca_file"
            message = f"node at {self._url}: {why}"
            raise AlthingError({"kind": "denied", "message": message}) from error
        except (OSError, HTTPException) as error:
            connection.close()
            raise unavailable(f"node at {self._url}: {error or type(error).__name__}") from error

    def _refusal(self, status: int, answer: bytes) -> AlthingError:
        try:
            return refused(json.loads(answer))
        except (ValueError, KeyError, TypeError):
            return unavailable(f"node at {self._url}: answered with the HTTP status {status}")

    def _take(self) -> HTTPConnection:
        while True:
            try:
                connection = self._idle.pop()
            except IndexError:
                return self.open(self._timeout_s)
            if connection.sock and is_silent(connection.sock):
                return connection
            connection.close()


def chunked(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """A body of unknown size, as HTTP/1.1 frames it."""
    for piece in pieces:
        yield b"%x\r\n%b\r\n" % (len(piece), piece)
    yield b"0\r\n\r\n"


def is_silent(sock: socket) -> bool:
    """Whether an idle connection is still good. If there is something to read, the node has closed it."""
    with DefaultSelector() as selector:
        selector.register(sock, EVENT_READ)
        return not selector.select(timeout=0)


def trust(ca_file: str | None) -> ssl.SSLContext:
    """Trusts the certificates in `ca_file` alone, or those that this machine trusts."""
    return ssl.create_default_context(cadata=Path(ca_file).read_text() if ca_file else None)
