"""Write tasks for Althing in Python: guests that do the work of a job on one worker.

A task is a class in ``app.py``. Its annotated attributes are the job's arguments::

    import shutil
    from typing import Annotated

    from althing.task import Job, Task

    class Join(Task):
        name: Annotated[str, "Name of the file that gets all inputs."]

        def run(self, job: Job) -> str:
            with job.create(self.name) as output:
                for path in job.inputs:
                    with job.open(path) as file:
                        shutil.copyfileobj(file, output)
                return f"{output.tell()} bytes"

The same code runs in plain Python, against files in memory::

    from althing.task.testing import MockJob

    job = MockJob({"/a": "one", "/b": "two"})
    assert job.run(Join, name="both").outputs["both"] == b"onetwo"

Each attempt gets a fresh interpreter. It has a clock and random numbers, but no threads, and no
files or sockets other than those of its :class:`Job`. :mod:`althing.log`, ``print`` and tracebacks
write to ``althing job logs``.
"""

from althing.task._job import Job
from althing.task._task import Task
from althing.task._worker import Failure, Passing, Permanent

__all__ = ["Failure", "Job", "Passing", "Permanent", "Task"]
