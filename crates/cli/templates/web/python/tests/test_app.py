"""The app against a mock host. These tests need no node."""

import json
import unittest

from althing.extension.testing import MockHost

from app import Board


def message(host: MockHost) -> object:
    return json.loads(host.request(Board, "GET", "/message").body)


class Pinning(unittest.TestCase):
    def test_a_pinned_message_names_its_sender(self) -> None:
        host = MockHost()
        host.request(Board, "POST", "/pin", visitor="ann", form={"text": "Back soon"})
        self.assertEqual(message(host), {"text": "Back soon", "by": "ann"})

    def test_a_blank_message_is_refused(self) -> None:
        host = MockHost(settings={"placeholder": "Empty"})
        self.assertEqual(host.request(Board, "POST", "/pin", form={"text": " "}).status, 400)
        self.assertEqual(message(host), {"text": "Empty"})
