"""Capsules in the test realm."""

import io
import unittest
from collections.abc import Callable
from contextlib import suppress

from althing import Contract, Error, Kind, call, capsules, programs, query
from althing.testing import Realm

LONG = b"012345678\n" * 1000


class Files(Contract):
    @call
    def hold(self, capsule: str, fails: bool = False) -> capsules.Info:
        info = capsules.hold(capsule)
        if fails:
            raise Error("no")
        return info

    @call
    def release(self, id: str) -> None:
        capsules.release(id)

    @call
    def copy(self, capsule: str) -> str:
        with capsules.open(capsule) as reader, capsules.create() as writer:
            writer.write(reader.read())
            return writer.finish().id

    @call
    def ask(self, fails: bool) -> None:
        with suppress(Error):
            programs.call("other", "hold", capsule="/docs2", fails=fails)

    @call
    def crowd(self) -> str:
        writers = [capsules.create() for _ in range(capsules.HANDLES_MAX)]
        writers.pop().close()
        writers.append(capsules.create())
        writers[0].write(b"never finished")
        try:
            capsules.create()
        except Error as error:
            return error.kind.value
        return "allowed"

    @query
    def text(self, capsule: str) -> str:
        return capsules.open(capsule).read().decode()

    @query
    def wander(self) -> list[int]:
        reader = capsules.open("/docs/long")
        found = [len(reader.read(5000)), sum(1 for _ in reader)]
        for place in [(-3, io.SEEK_END), (-5, io.SEEK_CUR), (1 << 40, io.SEEK_SET)]:
            reader.seek(*place)
            found.append(len(reader.read()))
        return found

    @query
    def before_start(self) -> None:
        capsules.open("/docs/a").seek(-5, io.SEEK_END)

    @query
    def change(self, how: str) -> None:
        capsules.create() if how == "create" else getattr(capsules, how)("/docs/a")


class Capsules(unittest.TestCase):
    def setUp(self) -> None:
        self.realm = Realm(Files)
        self.store = self.realm.capsules
        self.store.grant("test", "/docs")
        self.id = self.store.put("/docs/a", "text")
        self.store.put("/docs/long", LONG)
        self.store.put("/docs2", "hidden")

    def refused(self, kind: Kind, run: Callable[..., object], *args: object, **more: str) -> None:
        with self.assertRaises(Error) as caught:
            run(*args, **more)
        self.assertEqual(getattr(caught.exception.__cause__, "kind", None), kind)

    def test_a_hold_outlasts_the_path_and_counts(self) -> None:
        info = self.realm.call("hold", capsule="/docs/a")
        self.assertEqual(info, {"id": self.id, "size": 4, "holds": 1})
        self.refused(Kind.INVALID, self.realm.call, "release", id="/docs/a")
        self.assertTrue(self.store.delete("/docs/a"))
        self.assertEqual(self.realm.call("hold", capsule=self.id)["holds"], 2)
        for _ in range(2):
            self.assertEqual(self.realm.query("text", capsule=self.id), "text")
            self.realm.call("release", id=self.id)
        self.refused(Kind.NOT_FOUND, self.realm.call, "release", id=self.id)
        self.refused(Kind.NOT_FOUND, self.realm.query, "text", capsule=self.id)

    def test_reading_needs_grants(self) -> None:
        self.refused(Kind.DENIED, self.realm.query, "text", capsule="/docs2")
        self.refused(Kind.NOT_FOUND, self.realm.query, "text", capsule="/docs/none")
        self.store.transform_on_read("/docs/")
        self.refused(Kind.DENIED, self.realm.query, "text", capsule="/docs/a")
        self.store.grant_raw("test", "/docs/")
        self.assertEqual(self.realm.query("text", capsule="/docs/a"), "text")

    def test_only_an_instruction_with_capsules_reads_and_writes(self) -> None:
        self.refused(Kind.DENIED, self.realm.call, "copy", capsule="/docs/long")
        self.refused(Kind.DENIED, self.realm.call, "crowd")
        self.refused(Kind.DENIED, self.realm.call_with, ["/docs/a"], "copy", capsule="/docs/long")
        for how in ("hold", "release", "create"):
            self.refused(Kind.DENIED, self.realm.query, "change", how=how)
        id = self.realm.call_with(["/docs/long"], "copy", capsule="/docs/long")
        self.assertEqual((self.store.content(id), self.store.held("test")), (LONG, {id: 1}))

    def test_a_failed_call_holds_nothing(self) -> None:
        self.realm.install("other", Files)
        self.store.grant("other", "/")
        self.assertRaises(Error, self.realm.call, "hold", capsule="/docs/a", fails=True)
        for fails, holds in [(True, 0), (False, 1)]:
            self.realm.call("ask", fails=fails)
            self.assertEqual(len(self.store.held("other")), holds)
        self.assertEqual(self.store.held("test"), {})

    def test_a_reader_is_a_binary_file(self) -> None:
        self.assertEqual(self.realm.query("wander"), [5000, 500, 3, 5, 0])
        self.refused(Kind.INVALID, self.realm.query, "before_start")

    def test_handles_have_a_limit_and_end_with_the_call(self) -> None:
        for _ in range(2):
            self.assertEqual(self.realm.call_with([], "crowd"), "exhausted")
        self.assertEqual(self.store.held("test"), {})
