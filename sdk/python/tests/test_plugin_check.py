"""The check of a plugin's source by `althing build`."""

import random
import unittest

from althing.plugin.check import mistakes

POLL = "def poll():\n    return []\n"


class Check(unittest.TestCase):
    def test_a_source_that_a_node_loads_has_no_mistake(self) -> None:
        for source in [
            "from __future__ import annotations\nfrom collections.abc import Sequence\n" + POLL,
            "from althing.plugin import i2c\ni2c.write(0x38, b'')\n" + POLL,
            "try:\n    import numpy\nexcept ImportError:\n    pass\n" + POLL,
            "import typing\nif typing.TYPE_CHECKING:\n    import numpy\n" + POLL,
            "import os.path, uuid\nfrom html import entities, escape\n" + POLL,
            "render = str.upper\n",
            "class Dht22Logic:\n    def poll(self): ...\n",
        ]:
            self.assertEqual(mistakes(source), [], source)

    def test_a_mistake_is_named_with_its_line(self) -> None:
        for source, words in [
            (POLL + "import math, socket\n", "line 3: a node has no module socket"),
            ("def poll():\n    from helper import x\n", "line 2: a node has no module helper"),
            ("from . import helper\n" + POLL, "line 1: a node has no module .;"),
            ("import markdown\n" + POLL, "cannot use packages from PyPI, so copy the code"),
            ("def poll():\n    import html.parser\n", "line 2: a node has no module html.parser"),
            ("from json import loads, tool\n" + POLL, "line 1: a node has no module json.tool"),
            ("\nasync def poll(): ...\n", "line 2: `poll` is async"),
            ("class OledLogic:\n    async def update(self, data): ...\n", "`update` is async"),
            ("def poll(:\n", 'File "plugin.py", line 1'),
            (POLL + "return 1\n", "'return' outside function"),
            ("class Sensor:\n    def poll(self): ...\n", "define one of the functions `poll`"),
            ("", "define one of"),
        ]:
            [mistake] = mistakes(source)
            self.assertIn(words, mistake)

    def test_no_damaged_source_raises(self) -> None:
        chance = random.Random(1)
        for _ in range(500):
            source = list("import math\nfrom os import path\n" + POLL)
            for _ in range(chance.randint(1, 4)):
                source[chance.randrange(len(source))] = chance.choice("\0\n\t .(*'é\ufeff")
            self.assertIsInstance(mistakes("".join(source)), list)
