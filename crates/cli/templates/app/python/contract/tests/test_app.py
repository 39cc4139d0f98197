import unittest

from althing.testing import Realm

from app import List


class ListTest(unittest.TestCase):
    def test_an_item_shows_who_has_added_it(self):
        realm = Realm(List)
        realm.sign_in("ada", name="Ada")
        realm.call("add", text="sweep")
        self.assertEqual(realm.query("open"), [{"id": 1, "text": "sweep", "by": "Ada"}])
