from datetime import UTC, datetime
from urllib.request import urlopen
from zoneinfo import ZoneInfo

import requests
import urllib3
from althing.task import Job, Task

NIGHT = datetime(2026, 7, 1, 22, 30, tzinfo=UTC)


class Surroundings(Task):
    probe: str
    argument: str

    def run(self, job: Job) -> str:
        if self.probe == "requests":
            return requests.post(self.argument).text
        if self.probe == "urllib":
            return str(urlopen(self.argument).status)
        if self.probe == "urllib3":
            return str(urllib3.request("GET", self.argument).status)
        return NIGHT.astimezone(ZoneInfo(self.argument)).isoformat()
