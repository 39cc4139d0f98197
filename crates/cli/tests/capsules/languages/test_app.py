import unittest

from althing.testing import Realm
from app import Cutter


class Cut(unittest.TestCase):
    def test_the_copy_lacks_two_bytes(self) -> None:
        realm = Realm(Cutter)
        realm.capsules.put("/a", "hello")
        realm.capsules.grant("test", "/")
        self.assertEqual(realm.call_with(["/a"], "cut", path="/a"), [5, 3, 1])
