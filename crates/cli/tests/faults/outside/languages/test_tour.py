"""The tour on the mock."""

import unittest

from althing.extension import Limits
from althing.extension.testing import MockHost

from app import tour


class Tour(unittest.TestCase):
    def test_the_mock_answers_as_a_node_does(self) -> None:
        tour(MockHost(limits=Limits(payload_bytes_max=4096, reply_bytes_max=4096)).client)
