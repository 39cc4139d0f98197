"""What a build finds in `app.py`."""

import json
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import NamedTuple

SDK = Path(__file__).resolve().parent.parent

ONE = "from althing import Contract, call\nclass One(Contract):\n    x = 1\n"


class Built(NamedTuple):
    """What a build says, and the files that it writes."""

    code: int
    said: str
    files: dict[str, str]

    @property
    def module(self) -> str:
        return self.files.get("althing_component.py", "")


def run(*args: str, paths: list[Path]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-B", *args],
        cwd=paths[0],
        env={"PYTHONPATH": ":".join(map(str, [SDK, *paths]))},
        capture_output=True,
        text=True,
    )


def build(**files: str) -> Built:
    """Builds the modules ``files``."""
    with tempfile.TemporaryDirectory() as name:
        app, out = Path(name).resolve() / "app", Path(name) / "out"
        app.mkdir()
        out.mkdir()
        for module, text in files.items():
            (app / f"{module}.py").write_text(text)
        done = run("-m", "althing.build", str(app), str(out), paths=[out])
        written = {path.name: path.read_text() for path in out.iterdir()}
        return Built(done.returncode, done.stdout + done.stderr, written)


class Build(unittest.TestCase):
    def test_the_world_is_what_the_contract_wants(self) -> None:
        migrate = "    def migrate(self, from_version): ...\n"
        for text, world in [
            (ONE, "contract"),
            ("\ufeff" + ONE, "contract"),
            ("import althing\nclass One(althing.Contract):\n" + migrate, "migrating-contract"),
            (ONE + "class Two(One):\n" + migrate, "migrating-contract"),
            ("from althing.extension import *\nclass One(Extension): ...\n", "extension"),
            ("from althing.task import *\nclass One(Task): ...\n", "task"),
            (ONE + "import althing.testing\nfrom althing import *\n", "contract"),
            (ONE + "def f():\n    from althing import capsules\n", "capsule-contract"),
            (ONE + migrate + "import althing.capsules\n", "migrating-capsule-contract"),
        ]:
            built = build(app=text)
            self.assertEqual((built.code, built.files.get("world")), (0, world), built.said)
            self.assertIn("import app\n", built.module)

    def test_an_interpreter_of_plugins_has_a_world_of_its_own(self) -> None:
        head = "from althing.plugin.interpreter import Interpreter\nclass Mine(Interpreter):\n"
        built = build(app=head + "    modules = ('math',)\n")
        self.assertEqual((built.code, built.files["world"]), (0, "python-plugin"), built.said)
        self.assertIn("exports(app.Mine)", built.module)
        self.assertNotIn("description", built.files)
        built = build(app=head + "    modules = ('no_such_module',)\n")
        self.assertEqual(built.code, 1)
        self.assertIn("No module named 'no_such_module'", built.said)

    def test_the_module_leaves_no_bytecode_beside_the_sources(self) -> None:
        """Cargo watches the folder of the SDK, and a new file there compiles ``althing`` anew."""
        with tempfile.TemporaryDirectory() as name:
            app, out = Path(name) / "app", Path(name) / "out"
            app.mkdir()
            out.mkdir()
            (app / "app.py").write_text(ONE + "print('imported')\n")
            (out / "althing_component.py").write_text(build(app=ONE).module)
            code = "import sys; sys.dont_write_bytecode = False; import althing_component"
            self.assertIn("imported", run("-c", code, paths=[out, app]).stdout)
            self.assertEqual([path.name for path in app.iterdir()], ["app.py"])

    def test_imports_inside_of_functions_are_hoisted(self) -> None:
        text = ONE + (
            "import helper\n"
            "def f():\n"
            "    import decimal, no_such_module\n"
            "    from os import path\n"
            "    from fractions import Fraction\n"
        )
        built = build(app=text, helper="def g():\n    import late\n", late="")
        self.assertEqual(built.code, 0, built.said)
        lines = [line.strip() for line in built.module.splitlines()]
        expected = [f"import {name}" for name in ["decimal", "fractions", "late", "os", "os.path"]]
        self.assertEqual(lines[lines.index("try:") + 1 : lines.index("import app")], expected)

    def test_what_is_wrong_is_said_in_words(self) -> None:
        for text, words in [
            ("", "defines no contract"),
            (ONE + "class Two(Contract): ...\n", "defines One, Two; a component is one contract"),
            ("def f(:\n", "SyntaxError"),
            (ONE + "from althing import db\ndb.get('a')\n", "no call is running"),
        ]:
            with self.subTest(words):
                built = build(app=text)
                self.assertEqual((built.code, built.files), (1, {}), built.said)
                self.assertIn(words, built.said)

    def test_an_import_that_fails_is_told_in_the_lines_of_the_author(self) -> None:
        missing = "ModuleNotFoundError: No module named"
        for line, said in [
            ("import numpi", f"{missing} 'numpi'; name it in requirements.txt"),
            (
                "import halper",
                f"{missing} 'halper'; name it in requirements.txt, unless it is a typo of helper",
            ),
            # What the project has, or Python, no requirement can add.
            ("import helper.more", f"{missing} 'helper.more'; 'helper' is not a package"),
            ("import json.more", f"{missing} 'json.more'"),
            (
                "from althing import Nothing",
                "ImportError: cannot import name 'Nothing' from 'althing'",
            ),
        ]:
            with self.subTest(line):
                built = build(app="import helper\n", helper=f"\n{line}\n")
                frames = (
                    f'  File "app.py", line 1, in <module>\n    import helper\n'
                    f'  File "helper.py", line 2, in <module>\n    {line}\n'
                )
                self.assertEqual((built.code, built.said), (1, f"{frames}{said}\n"))

    def test_an_import_that_fails_in_the_component_only_is_told_in_the_same_way(self) -> None:
        imports = build(app=ONE, helper="").module.partition("import althing._guest")[0]
        with tempfile.TemporaryDirectory() as name:
            directory = Path(name).resolve()
            (directory / "app.py").write_text("\nimport gone\n")
            (directory / "althing_component.py").write_text(imports)
            done = run("-c", "import althing_component", paths=[directory])
        self.assertEqual(
            done.stderr,
            '  File "app.py", line 2, in <module>\n    import gone\n'
            "ModuleNotFoundError: No module named 'gone'; name it in requirements.txt\n",
        )

    def test_a_contract_gets_a_description_and_an_actor_gets_none(self) -> None:
        text = ONE + "    @call\n    def f(self):\n        '''{}'''\n"
        built = build(app=text.format("Runs."))
        [method] = json.loads(built.files["description"])["calls"]
        self.assertEqual((method["name"], method["about"]), ("f", "Runs."))
        actor = build(app="import althing\nclass One(althing.Actor): ...\n")
        self.assertEqual(set(actor.files), {"world", "althing_component.py"}, actor.said)


def zone(name: str, offset_s: int) -> bytes:
    """The data of a time zone that never changes, in the first version of the format."""
    counts = struct.pack(">6l", 0, 0, 0, 0, 1, len(name) + 1)
    return (
        b"TZif" + bytes(16) + counts + struct.pack(">lbb", offset_s, 0, 0) + name.encode() + b"\0"
    )


class Zones(unittest.TestCase):
    """Berlin is 77 seconds off Greenwich in the package here, as on no machine."""

    def setUp(self) -> None:
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.dir = Path(temporary.name)
        package = self.dir / "packages/tzdata"
        (package / "zoneinfo/Europe").mkdir(parents=True)
        (package / "__init__.py").touch()
        (package / "zones").write_text("UTC\nEurope/Berlin\n")
        (package / "zoneinfo/UTC").write_bytes(zone("UTC", 0))
        (package / "zoneinfo/Europe/Berlin").write_bytes(zone("ODD", 77))
        self.out = self.dir / "out"
        self.out.mkdir()

    def build(self, text: str) -> subprocess.CompletedProcess[str]:
        (self.dir / "app.py").write_text(ONE + text)
        paths = [self.out, self.dir / "packages"]
        return run("-m", "althing.build", str(self.dir), str(self.out), paths=paths)

    def test_they_are_those_of_the_build_and_not_of_the_machine(self) -> None:
        for text in ("import zoneinfo\n", "def f():\n    from zoneinfo import ZoneInfo\n"):
            done = self.build(text)
            self.assertEqual(done.returncode, 0, done.stderr)
            module = (self.out / "althing_component.py").read_text()
            # The rest needs a component.
            zones, guest, _ = module.partition("import althing._guest\n")
            self.assertTrue(guest)
            code = zones + (
                "import datetime, zoneinfo\n"
                "berlin = zoneinfo.ZoneInfo('Europe/Berlin')\n"
                "print(datetime.datetime(2026, 7, 1, tzinfo=berlin).utcoffset().seconds)\n"
                "print(sorted(zoneinfo.available_timezones()))\n"
                "zoneinfo.ZoneInfo('Europe/Paris')\n"
            )
            done = run("-c", code, paths=[self.out, self.dir])
            self.assertEqual(done.stdout, "77\n['Europe/Berlin', 'UTC']\n", done.stderr)
            self.assertIn("No time zone found with key Europe/Paris", done.stderr)

    def test_who_needs_none_gets_none(self) -> None:
        self.assertEqual(self.build("import datetime\n").returncode, 0)
        self.assertEqual(
            {path.name for path in self.out.iterdir()},
            {"althing_component.py", "world", "description"},
        )


if __name__ == "__main__":
    unittest.main()
