import unittest

from althing.testing import Realm
from app import Probes


class ProbesTest(unittest.TestCase):
    def test_the_library_is_there(self):
        self.assertEqual(Realm(Probes).query("ask", probe="library"), "green_tea")

    def test_a_module_that_a_node_lacks_is_missing_here_too(self):
        with self.assertRaisesRegex(Exception, "import it at the top"):
            Realm(Probes).query("ask", probe="computed")
