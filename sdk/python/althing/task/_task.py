"""A task: its arguments, and what happens in an attempt."""

import dataclasses
import typing
from typing import Annotated, Any, ClassVar, dataclass_transform

from althing import _args, _network, _schema
from althing._contract import traceback_of
from althing._errors import outcome_of, printable
from althing._hooks import finished
from althing._host import host
from althing._mismatch import Mismatch
from althing._schema_check import check_schema
from althing._types import decoder_of
from althing.task._job import Job
from althing.task._worker import Failure, Passing, Permanent


@dataclass_transform(kw_only_default=True)
class Task:
    """The base of a task. A subclass becomes a dataclass, whose fields are the job's arguments.

    They take the same types as the methods of a contract. In ``Annotated``, a text describes the
    argument for ``althing job types``, and a dict adds keywords of JSON Schema::

        quality: Annotated[int, "Of the JPEG.", {"minimum": 1, "maximum": 100}] = 80

    Arguments that do not fit are a permanent failure.
    """

    PLACE: ClassVar[str | None] = None
    """The usual place for results."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        dataclasses.dataclass(cls, kw_only=True, eq=False)

    def run(self, job: Job) -> str | None:
        """Does the work. The text becomes the value of the job.

        After :class:`Permanent`, the job is dead. After any other exception, it gets its next
        attempt. In both cases, no file and no key of this attempt reaches the realm.
        """
        raise Permanent(f"{type(self).__name__}: has no method `run`; define `run(self, job)`")


class Arguments:
    """The arguments of a kind of task. :class:`TypeError` if one of them cannot be checked."""

    def __init__(self, kind: type[Task]) -> None:
        hints = typing.get_type_hints(kind, include_extras=True)
        try:
            self._decoder = decoder_of(kind)
            self.schema = self._decoder.schema()
            properties = self.schema["properties"]
            self._keywords = {name: _keywords_of(hints[name]) for name in properties}
            check_schema({"properties": self._keywords})
        except TypeError as error:
            raise TypeError(f"arguments of {kind.__name__}: {error}") from None
        for name, keywords in self._keywords.items():
            properties[name].update(keywords)

    def task_of(self, arguments: str) -> Task:
        """The task for ``arguments`` in JSON."""
        try:
            given = _args.parse(arguments.encode())
            _schema.check({"properties": self._keywords}, given)
            task: Task = self._decoder.decode(given)
        except Mismatch as mismatch:
            raise Permanent(f"arguments: {mismatch}; `althing job types NAME` shows them") from None
        return task


def _keywords_of(hint: Any) -> dict[str, Any]:
    keywords: dict[str, Any] = {}
    for note in typing.get_args(hint)[1:] if typing.get_origin(hint) is Annotated else ():
        if isinstance(note, str):
            keywords["description"] = note
        elif isinstance(note, dict):
            keywords.update(note)
    return keywords


def attempt(arguments: Arguments, given: str, job: Job) -> str:
    """Runs an attempt, and gives the value of the job. Whatever goes wrong is a :class:`Failure`."""
    try:
        value = _value_of(arguments.task_of(given), job)
        job._close_writers()
        return value
    except Failure:
        raise
    # `SystemExit` as well: any exception that leaves the component is a trap without a text.
    except BaseException as error:
        for line in traceback_of(error):
            host().log("error", printable(line))
        raise Passing(outcome_of(_network.unwrapped(error))) from error


def _value_of(task: Task, job: Job) -> str:
    result: object = task.run(job)
    try:
        value = finished(task.run, result)
    except TypeError as error:
        raise Permanent(str(error)) from None
    if value is None or isinstance(value, str):
        return printable(value or "")
    raise Permanent(
        f"{type(task).__name__}.run: returned a value of type {type(value).__name__}; "
        "return a str, or nothing"
    )
