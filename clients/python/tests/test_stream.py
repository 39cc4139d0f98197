"""What a stream does when its connection breaks."""

import json
import unittest
from itertools import islice

from althing_client import AlthingError, Node

from .mock import Answer, Mock, serving


def changed(id: str, key: str) -> str:
    return f"id: {id}\ndata: {json.dumps({'key': key, 'modify': 1})}\n\n"


def refused(kind: str) -> str:
    return f"event: refused\ndata: {error(kind)}\n\n"


def error(kind: str) -> str:
    return json.dumps({"error": {"kind": kind, "message": "no"}})


def keys(mock: Mock, count: int) -> list[str | None]:
    changes = Node(mock.url, "token").watch(prefix="/")
    return [change.data.get("key") for change in islice(changes, count)]


class Stream(unittest.TestCase):
    def test_it_goes_on_after_the_last_id(self) -> None:
        first = ":\n\n" + changed("50.0", "/a") + changed("50.1", "/b")
        with serving(Answer(first), Answer(changed("51.0", "/c"))) as mock:
            self.assertEqual(keys(mock, 3), ["/a", "/b", "/c"])
            self.assertEqual([seen.last_id for seen in mock.seen], [None, "50.1"])

    def test_a_change_before_the_first_event_is_not_missed(self) -> None:
        with serving(Answer(":\n\n"), Answer(changed("42.0", "/a"))) as mock:
            self.assertEqual(keys(mock, 1), ["/a"])
            self.assertEqual(mock.seen[1].path, "/v1/watch?prefix=%2F&from=42")

    def test_a_query_is_followed_across_connections(self) -> None:
        answers = [Answer(f'id: 5{n}\ndata: {{"query": 0, "output": {n}}}\n\n') for n in (1, 2)]
        with serving(*answers) as mock:
            followed = Node(mock.url, "token").follow("shop", "left", {"id": 7})
            self.assertEqual([it.data.get("output") for it in islice(followed, 2)], [1, 2])
            path = "/v1/follow?program=shop&method=left&args=%7B%22id%22%3A+7%7D"
            self.assertEqual([seen.path for seen in mock.seen], [path, path])

    def test_it_waits_for_a_node_that_stops(self) -> None:
        stops = Answer(changed("50.0", "/a") + refused("unavailable"))
        away = Answer(error("unavailable"), status=503)
        with serving(stops, away, Answer(changed("51.0", "/b"))) as mock:
            self.assertEqual(keys(mock, 2), ["/a", "/b"])

    def test_an_error_that_stays_is_raised(self) -> None:
        restored = Answer(changed("50.0", "/a") + refused("conflict"))
        with serving(restored) as mock, self.assertRaises(AlthingError) as raised:
            keys(mock, 2)
        self.assertEqual((raised.exception.kind, raised.exception.message), ("conflict", "no"))

    def test_an_error_at_the_start_is_raised(self) -> None:
        away = Answer(error("unavailable"), status=503)
        with serving(away) as mock, self.assertRaises(AlthingError):
            keys(mock, 1)


if __name__ == "__main__":
    unittest.main()
