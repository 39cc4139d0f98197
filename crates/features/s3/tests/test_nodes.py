"""Tests that need nodes of their own."""

import io
import os
import socket

from botocore.exceptions import BotoCoreError, ClientError

from house import ONCE, Case, Node, folder, until

# Several chunks for a node, and two parts for boto3.
DATA = os.urandom(9 << 20)

# A transform of ABI v0 whose `process` is `(loop (br 0))`.
ENDLESS = (
    b"\0asm\1\0\0\0"
    b"\1\x11\3\x60\1\x7f\1\x7f\x60\2\x7f\x7f\0\x60\2\x7f\x7f\1\x7e"  # types
    b"\3\4\3\0\1\2\5\3\1\0\2"  # functions, memory
    b"\7\x26\4\6memory\2\0\5alloc\0\0\7dealloc\0\1\7process\0\2"  # exports
    b"\x0a\x12\3\4\0\x41\x08\x0b\2\0\x0b\x08\0\3\x40\x0c\0\x0b\0\x0b"  # code
)


class Nodes(Case):
    def test_a_list_answers_slow_down_until_all_sizes_are_known(self) -> None:
        node, image = Node("up"), folder() / "endless.wasm"
        self.addCleanup(node.process.kill)
        self.s3 = node.client(config=ONCE)
        self.put("a")
        image.write_bytes(ENDLESS)
        node.policy(self.bucket, {"name": "endless", "image": f"file://{image}"})
        with self.refused("SlowDown"):
            self.keys()
        node.policy(self.bucket)
        self.assertEqual(self.keys(), ["a"])

    def test_trailers_over_tls_when_only_s3_listens_beyond_loopback(self) -> None:
        self.s3 = self.node.client(endpoint_url=self.node.secure, verify=self.node.authority)
        sent = []
        self.s3.meta.events.register(
            "before-send", lambda request, **_: sent.append(request.headers)
        )
        for body in b"", b"small", DATA:
            self.s3.upload_fileobj(io.BytesIO(body), self.bucket, "a")
            self.assertTrue(self.get("a") == body)
            self.assertNotIn("ContentEncoding", self.s3.head_object(**self.at("a")))
        self.assertEqual(sum("x-amz-trailer" in headers for headers in sent), 4)

    def test_a_flipped_byte_in_any_chunk_is_an_error(self) -> None:
        node = Node("up")
        self.s3 = node.client(config=ONCE)
        self.put("a", DATA)
        self.assertGreater(len(node.chunks()), 2)
        for chunk in node.chunks():
            good = chunk.read_bytes()
            chunk.write_bytes(good[:-1] + bytes([good[-1] ^ 1]))
            with self.assertRaises((ClientError, BotoCoreError)):
                self.get("a")
            chunk.write_bytes(good)
        self.assertTrue(self.get("a") == DATA)

    def test_a_second_node_takes_the_credentials_and_no_disk_shows_them(self) -> None:
        first = Node("up")
        first.client().put_object(**self.at("a"), Body=b"bytes")
        with socket.create_server(("127.0.0.1", 0)) as free:
            listen = f"127.0.0.1:{free.getsockname()[1]}"
        second = Node("join", first.althing("invite")["token"], s3_listen=listen)
        self.s3 = second.client(first.operator, config=ONCE)

        def outcome() -> str:
            try:
                return self.get("a").decode()
            except ClientError as error:
                return str(error.response["Error"]["Code"])

        until(lambda: outcome() == "bytes")
        self.put("b")
        first.client().head_object(**self.at("b"))
        for node in first, second:
            files = [path for path in node.data.glob("realm/**/*") if path.is_file()]
            stored = b"".join(path.read_bytes() for path in files)
            self.assertEqual([half.encode() in stored for half in first.operator], [True, False])
        first.althing("token", "revoke", "operator")
        until(lambda: outcome() == "InvalidAccessKeyId")

    def test_a_node_keeps_its_chunks_in_the_bucket_of_another_realm(self) -> None:
        access, secret = self.node.token(
            self.bucket, "--role", "writer", "--prefix", f"/{self.bucket}"
        )
        node = Node(
            "up",
            bucket_url=f"{self.node.endpoint}/{self.bucket}",
            bucket_access_key=access,
            bucket_secret_key=secret,
        )
        s3, place = node.client(), {"Bucket": "files", "Key": "a"}
        s3.put_object(**place, Body=DATA)
        node.althing("file", "gc")
        node.althing("file", "verify")
        self.assertTrue(s3.get_object(**place)["Body"].read() == DATA)
        self.assertEqual(node.chunks(), [])
        self.assertGreater(len(self.keys()), 2)
        self.put(self.keys()[0], b"damage")
        with self.assertRaisesRegex(AssertionError, "/files/a"):
            node.althing("file", "verify")
        s3.delete_object(**place)
        node.althing("file", "empty-trash", "--yes")
        node.althing("file", "gc")
        self.assertEqual(self.keys(), [])
