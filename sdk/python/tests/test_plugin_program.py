"""How the source of a plugin becomes a program, and what its author reads when it fails."""

import unittest

from althing.plugin import Measured, Reading
from althing.plugin._program import SAVED_BYTES_MAX, Program, traceback_of
from althing.plugin.interpreter import Interpreter, Missing, import_all, refuse_encoding
from althing.plugin.testing import FakeBoard

HEAD = "from althing.plugin import Reading\n"


def said_of(source: str) -> str:
    """What the author reads when ``source`` fails."""
    try:
        Program(source)
    except BaseException as error:  # noqa: BLE001
        return traceback_of(error)
    raise AssertionError(f"it loads: {source}")


class Loading(unittest.TestCase):
    def test_functions_say_what_a_plugin_is(self) -> None:
        for source, kinds, world in [
            ("def poll(): ...", ["driver"], "driver-plugin"),
            ("def update(readings): ...", ["display"], "display-plugin"),
            ("def render(json): ...", ["page"], "page-plugin"),
            ("def render(text): ...\ndef poll(): ...", ["driver", "page"], "driver-plugin"),
            ("WORLD = 'dht22-plugin'\ndef poll(): ...", ["driver"], "dht22-plugin"),
        ]:
            program = Program(source)
            self.assertEqual(([kind.name for kind in program.kinds], program.world), (kinds, world))

    def test_a_logic_class_stands_in_for_the_functions(self) -> None:
        source = (
            HEAD + "class Dht22Logic:\n"
            "    count = 0\n"
            "    def poll(self):\n"
            "        self.count += 1\n"
            "        return [Reading('count', self.count)]\n"
        )
        program = Program(source)
        self.assertEqual([program.poll()[0].value for _ in range(2)], [1, 2])
        self.assertEqual(Program(source + "def poll(): return []").poll(), [])

    def test_dataclasses_and_globals_work_as_in_a_module(self) -> None:
        program = Program(
            HEAD + "from dataclasses import dataclass\n"
            "count = 0\n"
            "@dataclass\n"
            "class Sum:\n"
            "    of: int\n"
            "def poll():\n"
            "    global count\n"
            "    count += 1\n"
            "    yield Reading('sum', Sum(count).of)\n"
        )
        self.assertEqual([program.poll()[0].value for _ in range(2)], [1, 2])

    def test_what_is_wrong_is_said_with_the_line_of_the_plugin(self) -> None:
        for source, words in [
            ("\ndef poll(:\n", ['File "plugin.py", line 2', "SyntaxError"]),
            ("x = 1\ny = x / 0\n", ["line 2, in <module>", "y = x / 0", "ZeroDivisionError"]),
            ("import sys\nsys.exit('no')", ["line 2", "SystemExit: no"]),
            ("x = 1", ["has no function `poll` (a driver)"]),
            ("def poll(bus): ...", ["called as poll(): missing a required argument: 'bus'"]),
            ("def update(): ...", ["called as update(readings): too many"]),
            ("poll = 5", ["called as poll(), but it is 5"]),
            ("WORLD = 5\ndef poll(): ...", ["WORLD is text"]),
            (HEAD + "Reading('A', 1)", ["line 2", "ValueError: reading 'A'"]),
        ]:
            with self.subTest(source):
                said = said_of(source)
                for part in words:
                    self.assertIn(part, said)
                self.assertNotIn("_program.py", said)

    def test_a_deep_traceback_is_cut(self) -> None:
        said = said_of("def a(): b()\ndef b(): a()\na()").splitlines()
        self.assertIn("RecursionError", said[-1])
        self.assertLess(len(said), 64)

    def test_a_cause_is_shown(self) -> None:
        said = said_of(
            "try:\n    {}['a']\nexcept KeyError as e:\n    raise RuntimeError('b') from e"
        )
        self.assertIn("KeyError: 'a'", said)
        self.assertTrue(said.endswith("RuntimeError: b"), said)

    def test_a_missing_module_names_those_that_there_are(self) -> None:
        with self.assertRaisesRegex(
            ImportError, "no module numpy; .* PyPI, so copy .* can import althing.plugin, a, b"
        ):
            Missing(["b", "a"]).find_spec("numpy")

    def test_a_missing_encoding_names_those_that_there_are(self) -> None:
        with self.assertRaisesRegex(LookupError, "unknown encoding: koi8_r; plugins have .*utf_8"):
            refuse_encoding("koi8_r")

    def test_every_module_of_an_interpreter_must_be_there(self) -> None:
        class Wrong(Interpreter):
            modules = ("math", "no_such_module")

        with self.assertRaisesRegex(ImportError, "no_such_module"):
            import_all(Wrong)


class Calls(unittest.TestCase):
    def test_what_a_plugin_returns_is_checked(self) -> None:
        for returned, words in [
            ("None", "poll returned None, not a list of Reading; return the readings in a list"),
            ("21.4", "poll returned 21.4, not"),
            ("{'a': 1}", "poll returned {'a': 1}, not"),
            ("Reading('a', 1)", "poll returned Reading"),
            ("[21.4]", "poll returned 21.4 in its list, not a Reading"),
            ("[Reading('a', 1), Reading('a', 2)]", "two readings with the name a"),
        ]:
            program = Program(f"{HEAD}def poll():\n    return {returned}\n")
            with self.subTest(returned), self.assertRaises((TypeError, ValueError)) as caught:
                program.poll()
            self.assertIn(words, str(caught.exception))
        with self.assertRaisesRegex(TypeError, "render returned 5, not a str with HTML"):
            Program("def render(json): return 5").render("{}")
        with self.assertRaisesRegex(TypeError, "no function `update`"):
            Program("def poll(): ...").update([])

    def test_an_async_function_is_refused_at_the_start(self) -> None:
        for source, name in [
            ("async def poll(): return []", "poll"),
            ("async def poll(): yield", "poll"),
            ("async def update(readings): ...", "update"),
            ("async def render(text): return ''", "render"),
            ("class Dht22Logic:\n    async def poll(self): return []", "poll"),
        ]:
            self.assertIn(f"`{name}` is async", said_of(source))

    def test_a_returned_coroutine_is_refused(self) -> None:
        program = Program("async def later(*_): ...\npoll = update = render = lambda *_: later()")
        self.assertRaisesRegex(TypeError, "is `async`", program.poll)
        self.assertRaisesRegex(TypeError, "is `async`", program.update, [])
        self.assertRaisesRegex(TypeError, "is `async`", program.render, "{}")

    def test_displays_and_pages_get_readings(self) -> None:
        program = Program(
            "import json\n"
            "seen = []\n"
            "def update(readings): seen.extend(one.value for one in readings)\n"
            "def render(text): return f'<p>{json.loads(text)}{seen}</p>'\n"
        )
        program.update([Measured("kitchen", "bme680", "temperature", 21.4, "°C")])
        self.assertEqual(program.render("[]"), "<p>[][21.4]</p>")

    def test_a_poll_gives_its_readings(self) -> None:
        program = Program(HEAD + "def poll(): return (Reading('a', 1, 'lx'),)")
        self.assertEqual(program.poll(), [Reading("a", 1, "lx")])


class State(unittest.TestCase):
    COUNTS = "state = {'n': 0, 'new': 1}\ndef poll():\n    state['n'] += 1\n    return []\n"

    def test_state_lasts(self) -> None:
        old = Program("state = {'n': 0}\ndef poll():\n    state['n'] += 1\n    return []\n")
        old.poll()
        new = Program(self.COUNTS)
        new.restore(old.save())
        new.poll()
        self.assertEqual(new.save(), '{"n": 2, "new": 1}')

    def test_text_takes_only_its_bytes_in_utf_8(self) -> None:
        source = "state = {'text': %s}\ndef poll(): ..."
        saved = Program(source % "'é' * 32_000 + '\\ud83d'").save()
        self.assertLess(len(saved.encode()), SAVED_BYTES_MAX)
        program = Program(source % "''")
        program.restore(saved)
        self.assertEqual(program._state(), {"text": "é" * 32_000 + "\ud83d"})

    def test_a_plugin_without_state_saves_nothing(self) -> None:
        program = Program("def poll(): ...")
        self.assertEqual(program.save(), "")
        program.restore('{"n": 1}')
        self.assertEqual(program.save(), "")

    def test_what_is_not_understood_is_left_and_said(self) -> None:
        program = Program(self.COUNTS)
        for saved in ["{", "5", "[1]"]:
            with FakeBoard() as board:
                program.restore(saved)
            self.assertIn("starts anew", board.lines[0][1])
        program.restore("")
        self.assertEqual(program.save(), '{"n": 0, "new": 1}')

    def test_what_cannot_be_kept_is_named(self) -> None:
        for state, words in [
            ("5", "it is a dict, not 5"),
            ("{'a': {1}}", "is no JSON: Object of type set"),
            (f"{{'a': 'b' * {SAVED_BYTES_MAX}}}", "65536 are kept"),
            (f"{{'a': 'é' * {SAVED_BYTES_MAX // 2}}}", "65536 are kept"),
        ]:
            program = Program(f"state = {state}\ndef poll(): ...")
            with self.subTest(state), self.assertRaises((TypeError, ValueError)) as caught:
                program.save()
            self.assertIn(words, str(caught.exception))


if __name__ == "__main__":
    unittest.main()
