"""A server that answers with what a test tells it."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from ssl import PROTOCOL_TLS_SERVER, SSLContext
from threading import Thread
from typing import NamedTuple


class Answer(NamedTuple):
    body: str
    status: int = 200
    headers: tuple[tuple[str, str], ...] = ()


class Seen(NamedTuple):
    path: str
    last_id: str | None


class Mock:
    def __init__(self, url: str, seen: list[Seen]) -> None:
        self.url, self.seen = url, seen


def certified(folder: Path, name: str = "node") -> tuple[str, SSLContext]:
    """A new certificate for this machine: its file, and what a server needs to show it."""
    certificate, key = f"{folder}/{name}.pem", f"{folder}/{name}.key"
    command = (
        f"openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN={name} "
        f"-addext subjectAltName=IP:127.0.0.1,DNS:localhost -keyout {key} -out {certificate}"
    )
    subprocess.run(command.split(), check=True, capture_output=True)
    tls = SSLContext(PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    return certificate, tls


@contextmanager
def serving(*answers: Answer, tls: SSLContext | None = None) -> Iterator[Mock]:
    """Gives an answer to each request, in order, and hangs up after it."""
    left, seen = list(answers), list[Seen]()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            seen.append(Seen(self.path, self.headers["last-event-id"]))
            body, status, headers = left.pop(0)
            self.send_response(status)
            self.send_header("althing-index", "41")
            for name, value in headers:
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body.encode())

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            self.do_GET()

        def do_PUT(self) -> None:
            """Answers without reading the body."""
            self.do_GET()

        def log_message(self, format: str, *args: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    try:
        yield Mock(f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}", seen)
    finally:
        server.shutdown()
        server.server_close()
