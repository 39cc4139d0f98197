"""Only silence on the wire ends an upload.

Each upload takes more than the node's 60 s of patience. So all begin when this module is loaded,
and run beside the other tests.
"""

import functools
import socket
import socketserver
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from urllib.parse import urlsplit

from house import NEWEST, V4, Form, folder, run, shared

BUCKET = "uplink"
# Less than the one chunk of 1 MiB that the AWS CLI sends over TLS.
BODY = bytes(range(250)) * 4_000
BYTES_A_SECOND = 15_000


def carry(source: socket.socket, target: socket.socket, bytes_a_second: float) -> None:
    with suppress(OSError):
        while data := source.recv(3000):
            target.sendall(data)
            time.sleep(len(data) / bytes_a_second)
        target.shutdown(socket.SHUT_WR)


class SlowLink(socketserver.BaseRequestHandler):
    """Passes a connection on to the shared node."""

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", urlsplit(shared().endpoint).port)) as node:
            answers = threading.Thread(target=carry, args=(node, self.request, 1e9), daemon=True)
            answers.start()
            carry(self.request, node, BYTES_A_SECOND)
            answers.join()


def slow_port() -> int:
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), SlowLink)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


@functools.cache
def uploads() -> dict[str, Future[object]]:
    node, file, host = shared(), folder() / "file", f"127.0.0.1:{slow_port()}"
    file.write_bytes(BODY)
    env = node.operator.env() | {"AWS_CA_BUNDLE": node.authority, "AWS_MAX_ATTEMPTS": "1"}
    s3 = node.client()
    upload = s3.create_multipart_upload(Bucket=BUCKET, Key="part")["UploadId"]
    signer = node.client(endpoint_url=f"http://{host}", config=V4)
    form = Form(**signer.generate_presigned_post(BUCKET, "form"))

    def aws(function: str, key: str, *args: str) -> object:
        place = ["--bucket", BUCKET, "--key", key, "--body", str(file), *args]
        options = ["--endpoint-url", f"https://{host}", "--cli-read-timeout", "0"]
        return run(NEWEST / "aws", *options, "s3api", function, *place, **env)

    def part() -> None:
        aws("upload-part", "part", "--upload-id", upload, "--part-number", "1")
        place = {"Bucket": BUCKET, "Key": "part", "UploadId": upload}
        parts = [{"PartNumber": 1, "ETag": s3.list_parts(**place)["Parts"][0]["ETag"]}]
        s3.complete_multipart_upload(**place, MultipartUpload={"Parts": parts})

    ways: dict[str, Callable[[], object]] = {
        "put": lambda: aws("put-object", "put"),
        "part": part,
        "form": lambda: form.post(BODY),
    }
    pool = ThreadPoolExecutor(len(ways))
    return {key: pool.submit(way) for key, way in ways.items()}


def load_tests(_loader: object, tests: unittest.TestSuite, _pattern: object) -> unittest.TestSuite:
    if tests.countTestCases():
        uploads()
    return tests


class SlowUplink(unittest.TestCase):
    def check(self, key: str) -> None:
        uploads()[key].result()
        stored = shared().client().get_object(Bucket=BUCKET, Key=key)["Body"].read()
        self.assertTrue(stored == BODY)

    def test_a_put_whose_chunk_takes_over_a_minute_arrives(self) -> None:
        self.check("put")

    def test_a_part_whose_chunk_takes_over_a_minute_arrives(self) -> None:
        self.check("part")

    def test_a_form_that_takes_over_a_minute_arrives(self) -> None:
        self.check("form")
