"""Tasks against a job in memory."""

import io
import unittest
import zipfile
from typing import Annotated

from althing import U8, log
from althing.task import Passing, Permanent, Task
from althing.task._task import Arguments
from althing.task.testing import MockJob


def run(job, work):
    """Runs the function ``work`` as a task without arguments."""

    class One(Task):
        def run(self, job):
            return work(job)

    return job.run(One)


class Shrink(Task):
    """Shrinks."""

    name: Annotated[str, "Of the file.", {"minLength": 1}]
    quality: Annotated[U8, {"maximum": 100}] = 80

    def run(self, job):
        return f"{self.name} at {self.quality}"


class TheArguments(unittest.TestCase):
    def test_the_schema_comes_from_the_annotations(self):
        self.assertEqual(
            Arguments(Shrink).schema,
            {
                "type": "object",
                "description": "Shrinks.",
                "properties": {
                    "name": {"type": "string", "description": "Of the file.", "minLength": 1},
                    "quality": {"type": "integer", "minimum": 0, "maximum": 100, "default": 80},
                },
                "required": ["name"],
                "additionalProperties": False,
            },
        )
        self.assertEqual(MockJob().run(Shrink, name="a").value, "a at 80")

    def test_wrong_arguments_fail_for_good(self):
        for arguments, words in [
            ({}, "missing field `name`"),
            ({"name": ""}, "`name`"),
            ({"name": 1}, "expected a string"),
            ({"name": "a", "quality": 101}, "at most 100"),
            ({"name": "a", "size": 1}, "unknown field `size`"),
        ]:
            with self.subTest(words), self.assertRaisesRegex(Permanent, f"^arguments: .*{words}"):
                MockJob().run(Shrink, **arguments)

    def test_a_type_or_a_keyword_that_cannot_be_checked_is_refused(self):
        for hint in (bytes, Annotated[str, {"minLenght": 1}]):
            kind = type("Odd", (Task,), {"__annotations__": {"one": hint}})
            with self.subTest(hint), self.assertRaisesRegex(TypeError, "arguments of Odd"):
                Arguments(kind)


class Files(unittest.TestCase):
    def test_an_input_can_seek(self):
        def work(job):
            with job.open("/a") as file:
                self.assertEqual((file.seek(500_000), file.read()), (500_000, b""))
                self.assertEqual((file.seek(-2, io.SEEK_END), file.read()), (199_998, b"89"))
                self.assertEqual((file.seek(3), file.read(2), file.tell()), (3, b"34", 5))

        run(MockJob({"/a": "0123456789" * 20_000}), work)

    def test_zipfile_writes_and_reads_them(self):
        def pack(job):
            with job.create("a.zip") as file, zipfile.ZipFile(file, "w") as archive:
                archive.writestr("big", bytes(3 << 20))
                archive.writestr("small", "tea")

        packed = run(MockJob(), pack).outputs["a.zip"]
        job = MockJob({"/a.zip": packed})
        done = run(job, lambda job: zipfile.ZipFile(job.open("/a.zip")).read("small").decode())
        self.assertEqual(done.value, "tea")

    def test_a_file_that_stays_open_loses_nothing(self):
        kept = []

        def work(job):
            kept.extend([job.create_text("a"), io.TextIOWrapper(job.create("b"), "utf-8")])
            for file in kept:
                file.write("ä")
            job.create("dropped").write(b"c")

        outputs = run(MockJob(), work).outputs
        self.assertEqual(outputs, {"a": "ä".encode(), "b": "ä".encode(), "dropped": b"c"})

    def test_only_inputs_and_granted_files_open(self):
        job = MockJob(granted={"models/de.txt": "Tee"})
        done = run(job, lambda job: job.open_file("models", "de.txt").read().decode())
        self.assertEqual(done.value, "Tee")
        for failure, work in [
            (Permanent, lambda job: job.open("/other")),
            (Permanent, lambda job: [job.put("a", "1"), job.create("a")]),
            (Passing, lambda job: job.open_file("models", "fr.txt")),
            (Passing, lambda job: job.connect("index")),
        ]:
            with self.assertRaises(failure) as raised:
                run(job, work)
            self.assertIsNone(raised.exception.__cause__)


class Attempts(unittest.TestCase):
    def test_the_next_attempt_begins_at_the_checkpoint(self):
        def work(job):
            job.put(f"attempt-{job.attempt}", job.scratch("step") or b"")
            job.set_scratch("step", "saved")
            job.checkpoint()
            job.set_scratch("step", "lost")
            job.progress(job.attempt, 2)
            if job.attempt == 1:
                raise Passing("later")

        job = MockJob()
        with self.assertRaisesRegex(Passing, "^later$"):
            run(job, work)
        done = run(job, work)
        self.assertEqual(done.outputs, {"attempt-2": b"saved"})
        self.assertEqual((done.value, done.progress), ("", (2, 2)))

    def test_an_uncaught_exception_is_passing_and_logs_its_traceback(self):
        def work(job):
            log.info({"step": 1})
            raise ValueError("no tea")

        job = MockJob()
        with self.assertRaisesRegex(Passing, "^ValueError: no tea$"):
            run(job, work)
        self.assertEqual(job.logs[0], ("info", "{'step': 1}"))
        self.assertRegex(job.logs[2][1], r'test_task.py", line \d+, in run')

    def test_a_value_that_is_no_text_fails_for_good(self):
        async def later(job):
            pass

        for work, words in [(lambda job: 1, "return a str"), (later, "`async`")]:
            with self.subTest(words), self.assertRaisesRegex(Permanent, words):
                run(MockJob(), work)


if __name__ == "__main__":
    unittest.main()
