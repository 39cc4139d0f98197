"""Methods that return nothing, or that have not run when they return."""

import unittest

from althing import Actor, Contract, call
from althing.extension import Extension
from althing.extension.testing import MockHost
from althing.testing import Error, Realm, Stage


async def later(self, *args):
    pass


class Plain(Actor):
    def init(self):
        return {"name": "fern"}

    def handle(self, message, state):
        return state


def actor(**members):
    return type("Mine", (Plain,), members)


def live(kind):
    """Runs each method of an actor, and gives its last state."""
    stage = Stage()
    stage.spawn("one", kind)
    stage.send("one", 1)
    return stage.migrate("one", kind, "1")


class ReturningNothing(unittest.TestCase):
    def test_a_forgotten_return_keeps_the_state(self):
        for schema in (True, {"required": ["name"]}, {"type": "object"}):
            stage = Stage()
            stage.spawn("one", actor(handle=lambda *_: None, state_schema=schema))
            with self.subTest(schema), self.assertRaisesRegex(Error, "`return state`"):
                stage.send("one", 1)
            self.assertEqual(stage.state("one"), {"name": "fern"})

    def test_a_migration_must_return_the_state_too(self):
        with self.assertRaisesRegex(Error, "`return state`"):
            live(actor(migrate=lambda *_: None))

    def test_a_state_may_be_null_if_it_was_or_the_schema_says_so(self):
        self.assertIsNone(live(actor(init=lambda _: None, handle=lambda *_: None)))
        nullable = {"type": ["object", "null"]}
        self.assertIsNone(live(actor(handle=lambda *_: None, state_schema=nullable)))


class Async(unittest.TestCase):
    def test_in_a_contract(self):
        class Mine(Contract):
            migrate = later

            @call
            async def direct(self): ...

            @call
            def nested(self):
                return [later(self)]

        realm = Realm(Mine)
        for method in ("direct", "nested"):
            with self.subTest(method), self.assertRaisesRegex(Error, "`async`"):
                realm.call(method)
        with self.assertRaisesRegex(Error, "`async`"):
            realm.migrate("1")

    def test_in_an_actor(self):
        for hook in ("init", "handle", "migrate", "message_contract", "state_contract"):
            with self.subTest(hook), self.assertRaisesRegex(Error, "`async`"):
                live(actor(**{hook: later}))

    def test_in_an_extension(self):
        for hook in ("init", "on_event", "cleanup"):
            host = MockHost()
            with self.subTest(hook), self.assertRaisesRegex(TypeError, "`async`"):
                extension = host.start(type("Mine", (Extension,), {hook: later}))
                host.settle(extension)
                host.stop(extension)

    def test_a_generator_has_not_run_either(self):
        class Mine(Contract):
            def migrate(self, from_version):
                yield

        with self.assertRaisesRegex(Error, "Mine.migrate: returned a generator"):
            Realm(Mine).migrate("1")


if __name__ == "__main__":
    unittest.main()
