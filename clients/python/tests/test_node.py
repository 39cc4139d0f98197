"""Calls to the node of $ALTHING_DATA, and to what is no node."""

import os
import subprocess
import sys
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from althing_client import AlthingError, CallsFailed, Node

from .mock import Answer, certified, serving

PACKAGE = Path(__file__).parents[1]


class Calls(unittest.TestCase):
    def test_the_example(self) -> None:
        command = [sys.executable, str(PACKAGE / "examples/notes.py")]
        environment = os.environ | {"PYTHONPATH": str(PACKAGE)}
        printed = subprocess.check_output(command, env=environment, text=True)
        expected = "the note says hello\nchanged: /notes/first\nthen: /notes/second\nno such note: not-found\n"
        self.assertEqual(printed, expected)

    def test_connections_are_kept(self) -> None:
        node = Node.local()
        for freshness in ("local", "linearizable", 1):
            self.assertEqual(node.query.realm_status(read=freshness)["name"], "home")
        self.assertEqual(len(node._members.usual._idle), 1)

    def test_an_error_has_its_kind(self) -> None:
        with self.assertRaises(AlthingError) as raised:
            Node.local().query.kv_get({"key": "/a", "key_base64": "YQ=="})
        self.assertEqual(raised.exception.kind, "invalid")
        self.assertIn("given twice", raised.exception.message)

    def test_each_of_many_calls_has_its_result(self) -> None:
        node = Node.local()
        keys = [f"/many/{at}" for at in range(600)]
        node.call_all("action:kv.put.v1", ({"key": key, "value": key} for key in keys))
        with self.assertRaises(CallsFailed) as raised:
            node.call_all("query:kv.get.v1", [{"key": keys[-1]}, {"key": "/many/none"}])
        found, missing = raised.exception.results
        self.assertEqual((found["value"], missing.kind), (keys[-1], "not-found"))
        self.assertIn("1 of 2 calls failed, first that of input 1", raised.exception.message)

    def test_bytes(self) -> None:
        node = Node.local()
        put = node.action.kv_put({"key_base64": "/w==", "value_base64": "/g=="})
        id, change = next(node.watch(key=b"\xff", start=put["modify"]))
        self.assertEqual(change.get("value_base64"), "/g==")
        self.assertEqual(id, f"{put['modify']}.0")


def failure(node: Node) -> AlthingError:
    try:
        node.call("query:realm.status.v1")
    except AlthingError as error:
        return error
    raise AssertionError("the call succeeded")


class NoNode(unittest.TestCase):
    def test_nobody_listens(self) -> None:
        with serving() as mock:
            url = mock.url
        self.assertEqual(failure(Node(url, "token")).kind, "unavailable")

    def test_an_answer_that_is_not_of_a_node(self) -> None:
        with serving(Answer("<html>", status=502)) as mock:
            self.assertIn("502", failure(Node(mock.url, "token")).message)

    def test_an_answer_that_is_cut_off(self) -> None:
        with serving(Answer('{"name": "ho')) as mock:
            self.assertEqual(failure(Node(mock.url, "token")).kind, "unavailable")


class Https(unittest.TestCase):
    def test_only_the_named_certificate_is_trusted(self) -> None:
        with TemporaryDirectory() as made:
            certificate, tls = certified(Path(made))
            with serving(Answer("{}"), tls=tls) as mock:
                refused = failure(Node(mock.url, "token"))
                self.assertEqual((refused.kind, mock.seen), ("denied", []))
                self.assertEqual(Node(mock.url, "token", ca_file=certificate).call("any"), {})


if __name__ == "__main__":
    unittest.main()
