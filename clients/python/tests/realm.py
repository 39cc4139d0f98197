"""Members of a realm, with real sockets and real TLS, that fail as a test tells them."""

import json
import socket
from base64 import urlsafe_b64encode
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ssl import SSLContext
from threading import Event, Semaphore, Thread
from typing import Any, NamedTuple

REALM = bytes([9] * 32)
SECRET = "althing_secret"


class Asked(NamedTuple):
    """A request with the token."""

    path: str
    last_id: str | None
    key: str | None
    released: str | None


class Exchange(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "MockMember"

    def do_GET(self) -> None:
        member = self.server
        if "authorization" in self.headers:
            names = ["last-event-id", "idempotency-key", "idempotency-release"]
            member.asked.append(Asked(self.path, *(self.headers[name] for name in names)))
        if member.is_silent:
            self.fall_silent()
        elif self.path == "/v1/identity":
            self.answer(json.dumps({"realm": REALM.hex(), "url": member.url} | member.identity))
            member.greetings.release()
        else:
            member.serve(self)

    def do_POST(self) -> None:
        self.body()
        self.do_GET()

    def do_PUT(self) -> None:
        self.do_GET()

    def body(self) -> bytes:
        return self.rfile.read(int(self.headers["content-length"]))

    def answer(self, body: str, status: int = 200, missing: int = 0) -> None:
        """With `missing`, the answer does not end."""
        self.send_response(status)
        self.send_header("althing-index", "41")
        self.send_header("content-length", str(len(body) + missing))
        self.end_headers()
        self.wfile.write(body.encode())

    def refuse(self, kind: str) -> None:
        error = {"kind": kind, "message": "no", "cause": "why", "retry_after_ms": 7}
        self.answer(json.dumps({"error": error}), 503)

    def hang_up(self) -> None:
        self.close_connection = True

    def fall_silent(self) -> None:
        self.server.is_silent = True
        self.server.ended.wait()
        self.hang_up()

    def log_message(self, format: str, *args: object) -> None:
        pass


class MockMember(ThreadingHTTPServer):
    """By default, it answers each request with its `url`."""

    def __init__(self, tls: SSLContext | None) -> None:
        super().__init__(("127.0.0.1", 0), Exchange)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.asked: list[Asked] = []
        self.identity: dict[str, Any] = {}
        self.serve: Callable[[Exchange], object] = lambda it: it.answer(json.dumps(self.url))
        self.is_silent = False
        self.greetings, self.ended = Semaphore(0), Event()
        self._tls = tls
        self._sockets: list[socket.socket] = []
        Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        if self.is_silent:
            self.ended.wait()
            return
        with suppress(OSError):
            sock = self._tls.wrap_socket(request, server_side=True) if self._tls else request
            self._sockets.append(sock)
            with sock:
                super().finish_request(sock, client_address)

    def kill(self) -> None:
        """Ends like a process: connections close, and new ones are refused."""
        self.shutdown()
        self.server_close()
        for sock in self._sockets:
            with suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)
        self.ended.set()


def token_of(*urls: str) -> str:
    def field(number: int, value: bytes) -> bytes:
        return bytes([number << 3 | 2, len(value)]) + value

    addresses = [url.removeprefix("https://").encode() for url in urls]
    nodes = [field(2, field(1, address) + field(2, bytes(32))) for address in addresses]
    tail = urlsafe_b64encode(field(1, REALM) + b"".join(nodes) + bytes(4))
    return f"{SECRET}.{tail.decode().rstrip('=')}"
