"""What the client does when a member dies, or is none."""

import io
import json
import os
import socket
import unittest
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import Mock, patch

from althing_client import AlthingError, Node, liveness

from .mock import certified
from .realm import SECRET, Exchange, MockMember, token_of
from .test_stream import changed

QUERY, ACTION = "query:kv.get.v1", "action:kv.put.v1"
DOUBT = "may or may not have happened"
#: More than the buffers of a connection hold.
LARGE_BYTES = 32 << 20


class InARealm(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(patch.multiple(liveness, REACH_S=1.0, QUIET_S=0.05, DOUBT_S=0.1))
        self.folder = Path(self.enterContext(TemporaryDirectory()))
        self.ca_file, self.tls = certified(self.folder)
        self.one, self.two = self.member(self.tls), self.member(self.tls)
        self.token = token_of(self.one.url, self.two.url)
        self.node = self.client(self.token)

    def member(self, tls: Any) -> MockMember:
        member = MockMember(tls)
        self.addCleanup(member.kill)
        return member

    def stranger(self) -> MockMember:
        return self.member(certified(self.folder, "stranger")[1])

    def client(self, token: str, url: str | None = None) -> Node:
        if url is None:
            return Node.from_token(token, ca_file=self.ca_file)
        return Node(url, token, ca_file=self.ca_file)

    def failure(self, call: Callable[..., Any], *args: Any) -> AlthingError:
        with self.assertRaises(AlthingError) as raised:
            call(*args)
        return raised.exception


class Calls(InARealm):
    def test_an_action_passes_members_that_are_dead_at_the_start(self) -> None:
        three = self.member(self.tls)
        self.one.kill()
        self.two.is_silent = True
        node = self.client(token_of(self.two.url, three.url), self.one.url)
        self.assertEqual(node.call(ACTION), three.url)
        self.assertEqual(self.two.asked, [])

    def test_a_query_is_repeated_and_the_client_stays_there(self) -> None:
        faults = [Exchange.hang_up, Exchange.fall_silent, lambda it: it.refuse("unavailable")]
        for fault in faults:
            first = self.member(self.tls)
            first.serve = fault
            node = self.client(self.token, first.url)
            self.assertEqual([node.call(QUERY), node.call(QUERY)], [self.one.url] * 2)
            self.assertEqual(len(first.asked), 1)

    def test_a_refusal_is_final(self) -> None:
        self.one.serve = lambda it: it.refuse("not-found")
        self.assertEqual(self.failure(self.node.call, QUERY).kind, "not-found")
        self.assertEqual(self.two.asked, [])

    def test_an_action_that_may_have_arrived_is_not_repeated(self) -> None:
        self.one.serve = Exchange.fall_silent
        error = self.failure(self.node.call, ACTION)
        self.assertEqual((error.kind, self.two.asked), ("unavailable", []))
        self.assertIn(DOUBT, error.message)
        self.assertEqual(self.node.call(ACTION), self.two.url)

    def test_an_error_in_doubt_keeps_its_details(self) -> None:
        self.one.serve = lambda it: it.refuse("unavailable")
        error = self.failure(self.node.call, ACTION)
        self.assertEqual((error.cause, error.retry_after_ms, self.two.asked), ("why", 7, []))

    def test_no_action_goes_to_a_machine_that_died_a_while_ago(self) -> None:
        self.assertEqual(self.node.call(ACTION), self.one.url)
        self.one.is_silent = True
        with patch.object(liveness, "FRESH_S", 0):
            self.assertEqual(self.node.call(ACTION), self.two.url)
        self.assertEqual(len(self.one.asked), 1)

    def test_a_slow_member_is_asked_at_its_address_and_not_cut_off(self) -> None:
        def slowly(exchange: Exchange) -> None:
            with patch("socket.getaddrinfo", side_effect=socket.gaierror("the name has moved")):
                # These take several times as long as a dead member is given.
                is_asked = all(self.one.greetings.acquire(timeout=10) for _ in range(8))
            exchange.answer("true" if is_asked else "false")

        self.one.serve = slowly
        node = self.client(self.token, self.one.url.replace("127.0.0.1", "localhost"))
        self.assertIs(node.call(ACTION), True)

    def test_the_timeout_ends_the_wait_for_a_living_member(self) -> None:
        self.one.serve = lambda it: self.one.ended.wait()
        node = Node.from_token(self.token, ca_file=self.ca_file, timeout_s=1)
        self.assertIn(DOUBT, self.failure(node.call, ACTION).message)

    def test_the_error_names_every_member(self) -> None:
        stranger = self.stranger()
        self.one.kill()
        error = self.failure(self.client(token_of(self.one.url, stranger.url)).call, ACTION)
        self.assertEqual(error.kind, "unavailable")
        self.assertRegex(error.message, f"{self.one.url}.*{stranger.url}")
        self.assertNotIn(DOUBT, error.message)


class Keys(InARealm):
    def setUp(self) -> None:
        super().setUp()
        self.one.identity = self.two.identity = {"takes_idempotency_keys": True}

    def test_an_action_in_doubt_is_repeated_and_its_key_stays(self) -> None:
        steps: list[Callable[[Exchange], None]] = [
            lambda it: it.refuse("exhausted"),
            lambda it: it.answer("7"),
            lambda it: it.answer("8"),
        ]
        self.one.serve = Exchange.hang_up
        self.two.serve = lambda it: steps.pop(0)(it)
        self.assertEqual(self.node.call(ACTION), 7)
        keys = {asked.key for asked in self.one.asked + self.two.asked}
        self.assertTrue(len(keys) == 1 and None not in keys, keys)
        self.node.call(ACTION)
        self.assertEqual(self.two.asked[-1].released, "")

    def test_many_calls_are_repeated_if_one_is_in_doubt(self) -> None:
        doubt = {"error": {"kind": "unavailable", "message": "no leader"}}
        self.one.serve = lambda it: it.answer(json.dumps([{"output": 1}, doubt]))
        self.two.serve = lambda it: it.answer(json.dumps([{"output": 1}, {"output": 2}]))
        self.assertEqual(self.node.call_all(ACTION, [{}, {}]), [1, 2])
        self.assertTrue(self.one.asked[0].key and self.one.asked[0].key == self.two.asked[0].key)

    def test_the_next_action_releases_an_answered_key(self) -> None:
        plain = self.member(None)
        plain.identity = self.one.identity
        node = Node(plain.url, SECRET)
        for _ in range(2):
            node.call(ACTION)
        first, second = plain.asked
        self.assertEqual(second.released, first.key)
        self.assertNotEqual(second.key, first.key)

    def test_an_action_of_one_node_has_no_key_and_is_not_repeated(self) -> None:
        self.one.serve = Exchange.hang_up
        self.assertIn(DOUBT, self.failure(self.node.call, "action:http.request.v1").message)
        self.assertEqual(([asked.key for asked in self.one.asked], self.two.asked), ([None], []))

    def test_a_member_that_ignores_keys_gets_no_repeat(self) -> None:
        self.one.serve = lambda it: self.one.kill()
        self.two.identity = {}
        node = Node.from_token(self.token, ca_file=self.ca_file, timeout_s=1)
        self.assertIn(DOUBT, self.failure(node.call, ACTION).message)
        self.assertEqual(self.two.asked, [])

    def test_a_contracts_refusal_has_its_code(self) -> None:
        refusal = {"code": "taken", "data": [7]}
        error = {"kind": "guest-failed", "message": "no", "refusal": refusal}
        self.one.serve = lambda it: it.answer(json.dumps({"error": error}), 422)
        self.assertEqual(self.failure(self.node.call, ACTION).refusal, refusal)


class Trust(InARealm):
    def test_neither_a_stranger_nor_another_realm_gets_the_token(self) -> None:
        stranger = self.stranger()
        self.one.identity = {"realm": "00"}
        self.assertEqual(self.client(self.token, stranger.url).call(ACTION), self.two.url)
        self.assertEqual((stranger.asked, self.one.asked), ([], []))

    def test_without_the_authority_nobody_gets_it(self) -> None:
        self.assertEqual(self.failure(Node.from_token(self.token).call, QUERY).kind, "denied")
        self.assertEqual((self.one.asked, self.two.asked), ([], []))

    def test_members_that_joined_or_left_are_learned(self) -> None:
        later, plain = self.member(self.tls), self.member(None)
        urls = [plain.url, 7, "https://a:99999", self.one.url, later.url]
        self.one.identity = {"members": [None, *({"url": url} for url in urls)]}
        self.node.call(QUERY)
        self.one.kill()
        self.assertEqual(self.node.call(QUERY), later.url)
        self.assertEqual((plain.asked, self.two.asked), ([], []))

    def test_nothing_is_learned_over_plain_http(self) -> None:
        plain = self.member(None)
        plain.identity = {"members": [{"url": self.one.url}]}
        node = self.client(token_of(self.two.url), plain.url)
        self.assertEqual(node.call(QUERY), plain.url)
        plain.kill()
        self.assertEqual(node.call(QUERY), self.two.url)

    def test_a_token_without_members_stays_at_its_node(self) -> None:
        self.one.identity = {"members": [{"url": self.two.url}]}
        tails = ["", ".", ".?", ".é", ".AAAAAAAAAAAA", "._____________w"]
        tokens = [*(SECRET + tail for tail in tails), self.token[:-20], token_of(), token_of("a/b")]
        nodes = [self.client(token, self.one.url) for token in tokens]
        for node, token in zip(nodes, tokens, strict=True):
            self.assertEqual(node.call(QUERY), self.one.url)
            error = self.failure(Node.from_token, token)
            self.assertEqual(error.kind, "invalid")
            self.assertIn("only on loopback", error.message)
        self.one.kill()
        for node in nodes:
            self.assertEqual(self.failure(node.call, QUERY).kind, "unavailable")


class Streams(InARealm):
    def ids(self, count: int) -> list[str]:
        return [change.id for change in islice(self.node.watch(prefix="/"), count)]

    def test_it_goes_on_after_the_last_whole_event(self) -> None:
        def dying(exchange: Exchange) -> None:
            exchange.answer(changed("50.0", "/a") + changed("50.1", "/b")[:-1], missing=1)
            exchange.fall_silent()

        self.one.serve = dying
        self.two.serve = lambda it: it.answer(changed("50.1", "/b"))
        self.assertEqual(self.ids(2), ["50.0", "50.1"])
        self.assertEqual([asked.last_id for asked in self.two.asked], ["50.0"])

    def test_it_keeps_its_beginning(self) -> None:
        def dying(exchange: Exchange) -> None:
            exchange.answer("", missing=1)
            self.one.kill()

        self.one.serve = dying
        self.two.serve = lambda it: it.answer(changed("42.0", "/a"))
        self.assertEqual(next(self.node.events()).id, "42.0")
        self.assertEqual(self.two.asked[0].path, "/v1/events?from=42")

    def test_it_starts_at_a_member_that_has_the_entries(self) -> None:
        dead = self.member(self.tls)
        dead.kill()
        self.one.serve = lambda it: it.refuse("not-found")
        self.two.serve = lambda it: it.answer(changed("42.0", "/a"))
        self.node = self.client(self.token, dead.url)
        self.assertEqual(self.ids(1), ["42.0"])

    def test_a_stranger_does_not_end_the_wait_for_a_member(self) -> None:
        steps: list[Callable[[Exchange], None]] = [
            lambda it: it.answer(changed("50.0", "/a")),
            lambda it: it.refuse("unavailable"),
            lambda it: it.answer(changed("51.0", "/b")),
        ]
        self.one.serve = lambda it: steps.pop(0)(it)
        self.node = self.client(token_of(self.stranger().url, self.one.url))
        self.assertEqual(self.ids(2), ["50.0", "51.0"])


class Files(InARealm):
    def test_a_download_starts_again_unless_its_target_keeps_a_part(self) -> None:
        def breaking(exchange: Exchange) -> None:
            exchange.answer("half", missing=4)
            exchange.hang_up()

        self.one.serve = breaking
        self.two.serve = lambda it: it.answer("whole")
        self.failure(self.client(self.token).get_file, "/a", io.BytesIO())
        self.assertEqual(self.two.asked, [])
        self.assertEqual(self.node.get_file("/a", self.folder / "copy").size, 5)
        self.assertEqual((self.folder / "copy").read_text(), "whole")

    def test_a_download_that_has_no_byte_yet_starts_again(self) -> None:
        self.one.serve = Exchange.hang_up
        self.two.serve = lambda it: it.answer("whole")
        self.node.get_file("/a", target := io.BytesIO())
        self.assertEqual(target.getvalue(), b"whole")

    def test_an_upload_that_broke_off_starts_again(self) -> None:
        data = os.urandom(LARGE_BYTES)
        (self.folder / "large").write_bytes(data)
        self.one.serve = Exchange.fall_silent
        self.two.serve = lambda it: it.answer("true" if it.body() == data else "false")
        self.assertIs(self.node.put_file("/a", self.folder / "large"), True)

    def test_an_upload_whose_source_is_used_up_fails(self) -> None:
        self.one.serve = Exchange.hang_up
        error = self.failure(self.node.put_file, "/a", Mock(read=bytes))
        self.assertEqual((error.kind, self.two.asked), ("unavailable", []))
        self.assertNotIn(DOUBT, error.message)

    def test_an_upload_that_left_in_full_is_in_doubt(self) -> None:
        def taking(exchange: Exchange) -> None:
            exchange.body()
            exchange.hang_up()

        (self.folder / "small").write_bytes(b"small")
        self.one.serve = taking
        self.assertIn(DOUBT, self.failure(self.node.put_file, "/a", self.folder / "small").message)
        self.assertEqual(self.two.asked, [])


if __name__ == "__main__":
    unittest.main()
