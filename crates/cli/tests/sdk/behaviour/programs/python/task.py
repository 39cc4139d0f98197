from althing.task import Task

from probes import play


class Probes(Task):
    probe: str

    def run(self, job):
        def entries():
            with job.open_text(job.inputs[0]) as file:
                return file.read().splitlines()

        return play(self.probe, entries)
