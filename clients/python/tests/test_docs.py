"""The code on the manual's page of clients is that of the examples, which other tests run."""

import re
import unittest
from pathlib import Path

CLIENTS = Path(__file__).parents[2]
EXAMPLES = {"python": "python/examples/notes.py", "ts": "typescript/examples/notes.ts"}


class Docs(unittest.TestCase):
    def test_the_page_has_the_code_of_the_examples(self) -> None:
        page = (CLIENTS.parent / "docs/guides/other-systems/clients.md").read_text()
        for language, file in EXAMPLES.items():
            blocks = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
            shown = "\n".join(block for block in blocks if "https://" not in block)
            example = (CLIENTS / file).read_text()
            # The example has a headline, too.
            self.assertEqual(shown, example[example.index("\n\n") + 2 :], file)


if __name__ == "__main__":
    unittest.main()
