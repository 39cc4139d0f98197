from althing import log
from althing.extension import Extension

from probes import play


class Probes(Extension):
    def init(self):
        return self.play_setting("in_init")

    def on_event(self, event):
        return self.play_setting("in_event")

    def on_job(self, job):
        return job.arguments["echo"]

    def play_setting(self, name):
        probe = self.client.config.settings[name]
        if not probe:
            return None
        return play(probe, self.entries, lambda text: log.info(f"answer: {text}"))

    def entries(self):
        file = self.client.query.vdfs_get_entry({"entry": "/notes/page"})
        return self.client.content(file).decode().splitlines()
