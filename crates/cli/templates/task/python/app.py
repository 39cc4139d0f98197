"""Collects the lines of all inputs that contain a text."""

from typing import Annotated

from althing import log
from althing.task import Job, Permanent, Task


class Search(Task):
    # The attributes are the job's arguments. `althing job types` shows their texts.
    text: Annotated[str, "The text to look for.", {"minLength": 1}]

    def run(self, job: Job) -> str:
        found = 0
        for done, path in enumerate(job.inputs, start=1):
            log.info(f"reading {path}")
            try:
                found += self.copy_matches(job, path)
            except UnicodeDecodeError:
                # After any other exception, the job would get another attempt.
                raise Permanent(f"{path}: is not UTF-8 text; submit only text files") from None
            job.progress(done, len(job.inputs), path)
        return f"{found} found"

    def copy_matches(self, job: Job, path: str) -> int:
        found = 0
        name = path.rpartition("/")[2]
        with job.open_text(path) as lines, job.create_text(name) as output:
            for line in lines:
                line = line.removesuffix("\n")
                if self.text in line:
                    print(line, file=output)
                    found += 1
        return found
