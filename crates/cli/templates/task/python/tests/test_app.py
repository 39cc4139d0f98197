"""The task against a job in memory. These tests need no node of Althing."""

import unittest

from althing.task import Permanent
from althing.task.testing import MockJob

from app import Search


class Searching(unittest.TestCase):
    def test_only_lines_with_the_text_stay(self) -> None:
        done = MockJob({"/notes/a": "tea\nmilk\n"}).run(Search, text="mil")
        self.assertEqual(done.outputs["a"], b"milk\n")
        self.assertEqual(done.value, "1 found")

    def test_a_file_that_is_no_text_fails_for_good(self) -> None:
        with self.assertRaisesRegex(Permanent, "not UTF-8"):
            MockJob({"/notes/a": b"\xff"}).run(Search, text="a")

    def test_an_empty_text_is_refused(self) -> None:
        with self.assertRaisesRegex(Permanent, "`text`"):
            MockJob().run(Search, text="")
