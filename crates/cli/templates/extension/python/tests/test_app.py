"""The extension against a mock host. These tests need no node of Althing."""

import unittest

from althing.extension import Error, Kind
from althing.extension.testing import MockHost

from app import SIDECAR, Counter


class Counting(unittest.TestCase):
    def test_notes_from_before_the_install_are_counted(self) -> None:
        host = MockHost(settings={"letters_min": "3"})
        for number in range(10, 35):
            host.owner.put_capsule(f"/notes/{number}", b"a loaf of bread")
        host.settle(host.start(Counter))
        self.assertEqual(host.client.read_sidecar("/notes/34", SIDECAR), b"2\n")

    def test_a_picture_or_a_deleted_note_holds_up_no_other_note(self) -> None:
        host = MockHost()
        counter = host.start(Counter)
        host.settle(counter)
        host.owner.put_capsule("/notes/gone", b"short-lived")
        host.owner.action.vdfs_delete_entry({"entry": "/notes/gone"})
        host.owner.put_capsule("/notes/cat.jpg", b"\xff\xd8")
        host.owner.put_capsule("/notes/list", b"- milk\n- eggs\n")
        host.settle(counter)
        self.assertEqual(host.client.read_sidecar("/notes/cat.jpg", SIDECAR), b"not counted\n")
        self.assertEqual(host.client.read_sidecar("/notes/list", SIDECAR), b"2\n")

    def test_the_work_waits_for_the_grant(self) -> None:
        host = MockHost()
        counter = host.start(Counter)
        host.owner.put_capsule("/notes/a", b"one two three")
        host.deny("action:*")
        with self.assertRaises(Error) as raised:
            host.settle(counter)
        self.assertEqual(raised.exception.kind, Kind.DENIED)
        host.allow("action:*")
        host.settle(counter)
        self.assertEqual(host.client.read_sidecar("/notes/a", SIDECAR), b"3\n")
