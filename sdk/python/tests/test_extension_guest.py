"""What a node gets to see of an extension that fails."""

import signal
import unittest

from tests.test_build import SDK, run

#: The first lines stand for what comes with a component.
CODE = """
import resource, sys
from unittest.mock import Mock
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
for name in ("componentize_py_types", "wit_world", "wit_world.exports", "wit_world.imports"):
    sys.modules[name] = Mock(Err=type("Err", (Exception,), {}))

from althing.extension import Extension
from althing.extension._guest import exports

class One(Extension):
    def on_event(self, event):
        raise KeyError("tea")

start, _, events = exports(One)
start().init('{"name": "one", "limits": {}}')
events().on_event("resync", '{"reason": "start"}')
"""


class Failing(unittest.TestCase):
    def test_a_defect_logs_the_lines_of_its_author_and_traps(self):
        done = run("-c", CODE, paths=[SDK])
        # The runtime of a component would log a panic, had it seen the exception.
        self.assertEqual(done.returncode, -signal.SIGABRT, done.stderr)
        _, frame, *_, last = done.stderr.splitlines()
        self.assertRegex(frame, r'File "<string>", line \d+, in on_event')
        self.assertEqual(last, "KeyError: 'tea'")


if __name__ == "__main__":
    unittest.main()
