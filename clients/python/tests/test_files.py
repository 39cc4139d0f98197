"""Files, with the node of $ALTHING_DATA and with a server that breaks off."""

import io
import json
import os
import subprocess
import sys
import tracemalloc
import unittest
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import Mock, patch

from althing_client import AlthingError, Node

from .mock import Answer, serving

PACKAGE = Path(__file__).parents[1]
NAMES = [
    "a b",
    "100%",
    "%2e%2e/%41",
    "#1",
    "why?raw=true",
    "a+b&c",
    "Größe/写真 📷",
    "a//b",
    "a\\b",
]


class Endless:
    def read(self, size: int) -> bytes:
        return bytes(size)


class InAFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(TemporaryDirectory()))

    def fails(self, kind: str, call: Callable[..., Any], *args: Any, **options: Any) -> str:
        with self.assertRaises(AlthingError) as raised:
            call(*args, **options)
        self.assertEqual(raised.exception.kind, kind, raised.exception.message)
        return raised.exception.message


class WithANode(InAFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = Node.local()

    def content(self, path: str) -> bytes:
        target = io.BytesIO()
        self.node.get_file(path, target)
        return target.getvalue()

    def test_the_example(self) -> None:
        (self.folder / "photo.jpg").write_bytes(b"\xff\xd8 photo")
        command = [sys.executable, str(PACKAGE / "examples/files.py")]
        environment = os.environ | {"PYTHONPATH": str(PACKAGE)}
        printed = subprocess.check_output(command, env=environment, cwd=self.folder, text=True)
        self.assertEqual(printed, "image/jpeg 8\n")
        self.assertEqual((self.folder / "copy.jpg").read_bytes(), b"\xff\xd8 photo")

    def test_any_name_arrives_as_it_is(self) -> None:
        for name in NAMES:
            path = f"/python/names/{name}"
            self.node.put_file(path, io.BytesIO(name.encode()))
            self.assertEqual(self.content(path), name.encode())
        page = self.node.query.capsule_list({"prefix": "/python/names/", "recursive": True})
        listed = page["capsules"]
        self.assertCountEqual([it["path"].removeprefix("/python/names/") for it in listed], NAMES)
        self.assertEqual(len(self.node._members.usual._idle), 1)

    def test_an_empty_file_with_a_type(self) -> None:
        (self.folder / "empty").touch()
        self.node.put_file(
            "/python/empty", self.folder / "empty", content_type="text/csv", raw=True
        )
        fetched = self.node.get_file("/python/empty", self.folder / "copy", raw=True)
        self.assertEqual((fetched, (self.folder / "copy").read_bytes()), (("text/csv", 0), b""))

    def test_a_large_file_is_never_in_memory(self) -> None:
        data = os.urandom(1 << 20) * 12 + b"end"
        (self.folder / "large").write_bytes(data)
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        self.node.put_file("/python/large", self.folder / "large")
        self.node.get_file("/python/large", self.folder / "first")
        with (self.folder / "first").open("rb") as file:
            self.node.put_file("/python/large", file)
        self.node.get_file("/python/large", self.folder / "second")
        self.assertLess(tracemalloc.get_traced_memory()[1], 2 << 20)
        self.assertTrue((self.folder / "second").read_bytes() == data)

    def test_a_refusal_ends_an_upload_and_keeps_its_kind(self) -> None:
        self.fails("invalid", self.node.put_file, "/python/line\nbreak", Endless())
        stranger = Node(self.node._members.usual.url, "wrong")
        self.fails("denied", stranger.put_file, "/python/a", Endless())

    def test_a_source_that_fails_stores_nothing(self) -> None:
        source = Mock(read=Mock(side_effect=[b"first half", OSError("bad sector")]))
        self.assertRaisesRegex(OSError, "bad sector", self.node.put_file, "/python/half", source)
        self.assertRaisesRegex(TypeError, '"rb"', self.node.put_file, "/python/half", io.StringIO())
        (self.folder / "short").write_bytes(b"abc")
        with patch("os.fstat", return_value=Mock(st_size=4)):
            said = self.fails("invalid", self.node.put_file, "/python/half", self.folder / "short")
        self.assertIn("shrank", said)
        self.fails("not-found", self.node.get_file, "/python/half", self.folder / "half")
        self.assertEqual(os.listdir(self.folder), ["short"])

    def test_a_target_keeps_its_mode_and_its_link(self) -> None:
        secret, link = self.folder / "secret", self.folder / "link"
        secret.touch(mode=0o600)
        link.symlink_to(secret)
        self.node.put_file("/python/secret", io.BytesIO(b"new"))
        self.node.get_file("/python/secret", link)
        self.assertEqual((secret.read_bytes(), secret.stat().st_mode & 0o777), (b"new", 0o600))

    def test_a_pipe_is_written_and_not_replaced(self) -> None:
        os.mkfifo(self.folder / "pipe")
        reader = os.open(self.folder / "pipe", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        self.node.put_file("/python/piped", io.BytesIO(b"piped"))
        self.node.get_file("/python/piped", self.folder / "pipe")
        self.assertEqual(os.read(reader, 100), b"piped")


class WithAMock(InAFolder):
    def test_bad_input_is_refused_before_any_request(self) -> None:
        with serving() as mock:
            node = Node(mock.url, "token")
            for path in ["/a/../b", "/a/./b", "/a/..", "a", "", "/", "/\ud800"]:
                self.fails("invalid", node.put_file, path, io.BytesIO())
                self.fails("invalid", node.get_file, path, io.BytesIO())
            self.fails("invalid", node.put_file, "/a", io.BytesIO(), content_type="a/b\r\nc: d")
            self.assertRaises(FileNotFoundError, node.put_file, "/a", self.folder / "none")
            self.assertEqual(mock.seen, [])

    def test_a_refusal_is_read_although_the_server_has_hung_up(self) -> None:
        full = json.dumps({"error": {"kind": "exhausted", "message": "the disk is full"}})
        answer = Answer(full, 429, (("content-length", str(len(full))),))
        with serving(answer) as mock:
            self.fails("exhausted", Node(mock.url, "token").put_file, "/a", Endless(), raw=True)
            self.assertEqual(mock.seen[0].path, "/v1/capsules/a?raw=true")

    def test_a_download_that_breaks_off_leaves_no_trace(self) -> None:
        (self.folder / "old").write_bytes(b"old")
        for answer in [
            Answer("half", headers=(("content-length", "8"),)),
            Answer("4\r\nhalf\r\n", headers=(("transfer-encoding", "chunked"),)),
        ]:
            with serving(answer, answer, answer) as mock:
                for target in (self.folder / "old", self.folder / "new", io.BytesIO()):
                    self.fails("unavailable", Node(mock.url, "token").get_file, "/a", target)
            self.assertEqual(os.listdir(self.folder), ["old"])
            self.assertEqual((self.folder / "old").read_bytes(), b"old")


if __name__ == "__main__":
    unittest.main()
