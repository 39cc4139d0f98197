"""Late imports work in a component, or fail in the unit tests too."""

import tempfile
import unittest
from pathlib import Path

from tests.test_build import run

APP = """\
import importlib
import library
import dateutil.tz
from althing import Contract, query

def own():
    from parts import near
    return near.far()

class One(Contract):
    @query
    def ask(self, code: str) -> str:
        return str(eval(code))
"""

#: Has the part of ``gettz`` that looks for a file, and finds none.
DATEUTIL = """\
import types
gettz = types.SimpleNamespace(nocache=lambda name=None: None)
def tzfile(file, filename): return file.read()
"""

FILES = {
    "app/app.py": APP,
    "app/parts/__init__.py": "",
    "app/parts/near.py": "def far():\n    from . import distant\n    return distant.WORD\n",
    "app/parts/distant.py": "WORD = 'far'\n",
    "app/parts/unnamed.py": "",
    "packages/library/__init__.py": (
        "def late():\n    import colorsys\n    from .inner import WORD\n    return WORD\n"
        "def version():\n    from importlib import metadata\n    return metadata.version('LIBRARY')\n"
        "def secure():\n    import ssl\n"
        "def never():\n    import no_such_module\n"
    ),
    "packages/library/inner.py": "WORD = 'inner'\n",
    "packages/library-1.2.dist-info/METADATA": "Name: library\nVersion: 1.2\n",
    "packages/dateutil/__init__.py": "",
    "packages/dateutil/tz/__init__.py": DATEUTIL,
    "packages/tzdata/__init__.py": "",
    "packages/tzdata/zones": "Europe/Berlin\n",
    "packages/tzdata/zoneinfo/Europe/Berlin": "TZif",
}

WORKING = {
    "own()": "far",
    "library.late()": "inner",
    "library.version()": "1.2",
    "importlib.import_module('library.inner').WORD": "inner",
    "__import__('time').strptime('24.12.2026', '%d.%m.%Y').tm_mon": "12",
    "b'K\\xe4se'.decode('cp1252').encode('idna')": "b'xn--kse-qla'",
    "'a'.encode('utf-8-sig').decode('koi8-r')[-1]": "a",
    "importlib.util.find_spec('no_such_module')": "None",
}
FAILING = {
    "importlib.import_module('parts.unnamed')": "parts.unnamed",
    # The test runner has loaded this one.
    "__import__('unittest')": "unittest",
    "library.secure()": "ssl",
}

ASK = """
import app, althing.testing
for code in {codes!r}:
    try:
        print(althing.testing.Realm(app.One).query("ask", code=code))
    except althing.testing.Error as error:
        print(error)
"""

#: Asks without the checks of a mock, in an interpreter that has lost its files.
ASK_WITHOUT_FILES = """
import importlib.machinery
sys.meta_path.remove(importlib.machinery.PathFinder)
for code in {codes!r}:
    try:
        print(app.One().ask(code))
    except ImportError as error:
        print("ModuleNotFoundError:", error)
"""


class Late(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.dir = Path(temporary.name).resolve()
        for name, text in FILES.items():
            (self.dir / name).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / name).write_text(text)
        self.paths = [self.dir / "app", self.dir / "packages"]
        self.codes = [*WORKING, *FAILING]
        remedy = "in this component; import it at the top of the file"
        self.answers = [
            *WORKING.values(),
            *(f"ModuleNotFoundError: No module named '{it}' {remedy}" for it in FAILING.values()),
        ]

    def check(self, code):
        done = run("-c", code, paths=self.paths)
        self.assertEqual(done.stdout.splitlines(), self.answers, done.stderr)

    def test_in_a_component(self):
        out = self.dir / "out"
        built = run("-m", "althing.build", str(self.paths[0]), str(out), paths=self.paths)
        self.assertEqual(built.returncode, 0, built.stderr)
        imports = (out / "althing_component.py").read_text().partition("import althing._guest")[0]
        self.codes.append("dateutil.tz.gettz.nocache('Europe/Berlin')")
        self.answers.append("b'TZif'")
        self.check(imports + ASK_WITHOUT_FILES.format(codes=self.codes))

    def test_in_a_unit_test(self):
        self.check("import unittest" + ASK.format(codes=self.codes))


if __name__ == "__main__":
    unittest.main()
