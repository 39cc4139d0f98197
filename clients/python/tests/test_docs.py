"""The code on the manual's page of clients is that of the examples, which other tests run."""

import re
import unittest
from pathlib import Path

CLIENTS = Path(__file__).parents[2]
EXAMPLES = {
    "python": ["python/examples/notes.py", "python/examples/files.py"],
    "ts": ["typescript/examples/notes.ts", "typescript/examples/files.ts"],
}


class Docs(unittest.TestCase):
    def test_the_page_has_the_code_of_the_examples(self) -> None:
        page = (CLIENTS.parent / "docs/guides/other-systems/clients.md").read_text()
        for language, files in EXAMPLES.items():
            blocks = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
            shown = "\n".join(block for block in blocks if "https://" not in block)
            # Each example has a headline, too.
            examples = [(CLIENTS / file).read_text().partition("\n\n")[2] for file in files]
            self.assertEqual(shown, "\n".join(examples), files)


if __name__ == "__main__":
    unittest.main()
