"""The client of extensions, and their mock. The tests of the binary compare the mock with a node."""

import json
import unittest
from base64 import b64decode
from typing import Any

from althing import log
from althing.extension import (
    Change,
    Client,
    Config,
    Error,
    Event,
    Extension,
    Job,
    Kind,
    Limits,
    Other,
    Progress,
    Resync,
)
from althing.extension._calls import Refusal, config_of
from althing.extension._life import event_of
from althing.extension.testing import OWNER, MockHost

SMALL = Limits(payload_bytes_max=512, reply_bytes_max=512)


class Refusing:
    """A host that refuses the first calls."""

    def __init__(self, kind: str, times: int) -> None:
        self.kind, self.times = kind, times
        self.slept: list[float] = []

    def call(self, operation: str, payload: str) -> str:
        self.times -= 1
        if self.times < 0:
            return "7"
        said = {"kind": self.kind, "message": "not now", "retry_after_ms": 200}
        raise Refusal(json.dumps({"error": said}))

    def sleep(self, seconds: float) -> None:
        self.slept.append(seconds)


class Ear(Extension):
    def init(self) -> None:
        self.heard: list[Event] = []

    def on_event(self, event: Event) -> None:
        self.heard.append(event)

    def cleanup(self) -> None:
        log.warn("bye")


class Calls(unittest.TestCase):
    def test_only_a_used_up_rate_is_waited_for_and_not_for_ever(self) -> None:
        for kind, times, outcome, slept in [
            ("exhausted", 2, 7, [0.2, 0.2]),
            ("exhausted", 3, Kind.EXHAUSTED, [0.2, 0.2]),
            ("unavailable", 1, Kind.UNAVAILABLE, []),
            ("of-a-later-node", 1, Kind.INTERNAL, []),
        ]:
            host = Refusing(kind, times)
            try:
                got = Client(host, Config("x", limits=Limits(wall_ms_max=1_000))).call("query:a.v1")
            except Error as error:
                got = error.kind
            self.assertEqual((got, host.slept), (outcome, slept))

    def test_a_writer_between_two_pieces_is_a_conflict(self) -> None:
        host = MockHost(limits=SMALL)
        host.owner.put_capsule("/a", b"1" * 1_000)
        pieces = host.client.content_in_pieces(host.client.query.vdfs_get_entry({"entry": "/a"}))
        next(pieces)
        host.owner.put_capsule("/a", b"2" * 1_000)
        self.assertRaisesRegex(Error, "changed during the read", next, pieces)

    def test_bytes_of_each_size_around_the_limit_arrive(self) -> None:
        host = MockHost(limits=SMALL)
        host.answer("query:ai.ocr.v1", lambda input: len(b64decode(input["data_base64"])))
        host.owner.put_capsule("/größe", b"")
        for size in range(300, 400):
            host.client.write_sidecar("/größe", "s", bytes(size))
            self.assertEqual(host.client.read_sidecar("/größe", "s"), bytes(size))
            self.assertEqual(host.client.call_with("query:ai.ocr.v1", {}, bytes(size)), size)

    def test_the_fields_and_topics_of_a_later_node_do_no_harm(self) -> None:
        config = config_of('{"name": "x", "new": 1, "limits": {"cpu_ms_max": 7, "new": 1}}')
        self.assertEqual(config, Config("x", limits=Limits(cpu_ms_max=7)))
        change = '{"type": "new", "path": "/a", "writer": "w", "index": 1, "new": 1}'
        self.assertEqual(event_of("entry", change), Change("/a", "new", "w", 1))
        self.assertEqual(event_of("new", "[1]"), Other("new", [1]))


class Mock(unittest.TestCase):
    def test_an_extension_hears_others_at_its_paths(self) -> None:
        host = MockHost(events=["/in"])
        ear = host.start(Ear)
        for client, key in [(host.owner, "/inn"), (host.client, "/in/own"), (host.owner, "/in/a")]:
            client.action.kv_put({"key": key, "value": ""})
        host.settle(ear)
        host.stop(ear)
        id = host.owner.query.vdfs_get_entry({"entry": "/in/a"})["id"]
        self.assertEqual(ear.heard, [Resync("start"), Change("/in/a", "written", OWNER, 3, id)])
        self.assertEqual(host.calls, [("action:kv.put.v1", {"key": "/in/own", "value": ""})])
        self.assertEqual(host.logs, [("warn", "bye")])

    def test_a_call_that_the_mock_cannot_serve_says_why(self) -> None:
        host = MockHost(limits=SMALL)
        host.owner.action.kv_put({"key": "/long", "value": "x" * 600})
        for operation, input, words in [
            ("query:http.request.v1", {}, "use MockHost.answer"),
            ("find", {}, "use MockHost.answer"),
            ("query:vdfs.get_entry.v1", {}, "lacks 'entry'"),
            ("query:kv.get.v1", {"key": "/long"}, "limits.reply_bytes_max is 512"),
            ("query:kv.get.v1", {"key": "x" * 600}, "limits.payload_bytes_max is 512"),
        ]:
            self.assertRaisesRegex(Error, words, host.client.call, operation, input)

    def test_an_extension_that_never_ends_its_work_fails_the_test(self) -> None:
        class Greedy(Extension):
            def on_event(self, event: Event) -> Progress:
                return Progress.MORE

        class Vague(Extension):
            def on_event(self, event: Event) -> Any:
                return "more"

        host = MockHost()
        self.assertRaisesRegex(AssertionError, "not done", host.settle, host.start(Greedy))
        self.assertRaisesRegex(TypeError, "returned a str", host.settle, host.start(Vague))


class Jobs(unittest.TestCase):
    def test_what_a_job_returns_is_its_result(self) -> None:
        class Echo(Extension):
            def on_job(self, job: Job) -> Any:
                return job.arguments.get("value")

        host = MockHost()
        for value in (None, [7]):
            job = Job("echo", {"value": value}, "key")
            self.assertEqual(host.run_job(host.start(Echo), job), value)
