"""The client and the SDK for Python keep the public names of the releases."""

import sys
import unittest
from importlib import import_module
from pathlib import Path

ROOT = Path(__file__).parents[3]
sys.path.append(str(ROOT / "sdk/python"))


def is_there(line: str) -> bool:
    """`line` is `MODULE NAME` or `MODULE CLASS.MEMBER`."""
    module, path = line.split()
    name, _, member = path.partition(".")
    found = vars(import_module(module))
    if name not in found or not member:
        return name in found
    # A field without a default is no attribute of its class.
    fields = [getattr(base, "__annotations__", {}) for base in found[name].__mro__]
    return hasattr(found[name], member) or any(member in each for each in fields)


class Released(unittest.TestCase):
    def test_no_name_is_lost(self) -> None:
        lists = (ROOT / "verify/corpus/releases").glob("*/python.txt")
        lines = [line for each in lists for line in each.read_text().splitlines()]
        self.assertGreater(len(lines), 2000)
        self.assertEqual([line for line in lines if not is_there(line)], [])


if __name__ == "__main__":
    unittest.main()
