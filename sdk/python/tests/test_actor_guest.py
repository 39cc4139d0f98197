"""What a node gets to see of an actor that fails: the last line logged is a part of the error."""

import signal
import subprocess
import sys
import unittest
from pathlib import Path

SDK = Path(__file__).resolve().parent.parent

#: Stands for what comes with a component, and prints what is logged.
HOST = """
import resource, sys, types
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
host = types.SimpleNamespace(log=lambda text: print(f"[{text}]", flush=True), send=None)
sys.modules["wit_world"] = types.ModuleType("wit_world")
sys.modules["wit_world.imports"] = types.SimpleNamespace(host=host)
"""

ACTOR = """
from althing import Actor, ensure, log
from althing._actor_guest import exports

class One(Actor):
    def handle(self, message, state):
        log.info("seen")
        log.warn("odd")
        ensure(message != "refuse", "no more")
        return message + 1

    def message_contract(self, message, state):
        ensure(message != "bad", "bad one")

world = exports(One)[0]()
"""


def play(line: str) -> subprocess.CompletedProcess[str]:
    """Runs a line with the exports ``world`` of an actor."""
    return subprocess.run(
        [sys.executable, "-B", "-c", HOST + ACTOR + line],
        env={"PYTHONPATH": str(SDK)},
        capture_output=True,
        text=True,
        check=False,
    )


class Failing(unittest.TestCase):
    def test_an_exception_traps_and_its_text_is_the_last_line(self) -> None:
        done = play("world.handle('\"a\"', '0')")
        # The runtime of a component would log the exception once more, had it seen one.
        self.assertEqual((done.returncode, done.stderr), (-signal.SIGABRT, ""))
        seen, odd, head, file, *_, last = done.stdout.splitlines()
        self.assertEqual((seen, odd), ("[seen]", "[warn: odd]"))
        self.assertEqual(head, "[error: Traceback (most recent call last):]")
        self.assertRegex(file, r'^\[error:   File "<string>", line \d+, in handle\]$')
        self.assertEqual(last, '[TypeError: can only concatenate str (not "int") to str]')
        self.assertEqual(done.stdout.count("TypeError"), 1)

    def test_a_refusal_says_why_and_has_no_traceback(self) -> None:
        done = play("world.handle('\"refuse\"', '0')")
        self.assertEqual((done.returncode, done.stderr), (-signal.SIGABRT, ""))
        self.assertEqual(done.stdout, "[seen]\n[warn: odd]\n[no more]\n")
        done = play("print(world.message_contract('\"bad\"', '0'))")
        self.assertEqual((done.stdout, done.stderr), ("[bad one]\nFalse\n", ""))


if __name__ == "__main__":
    unittest.main()
