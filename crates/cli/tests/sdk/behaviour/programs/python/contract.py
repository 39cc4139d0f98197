import json

from althing import Contract, call, db, query

from probes import page, play


def entries():
    for number, entry in enumerate(page()):
        db.put_json(f"entry/{number}", entry)
    return [json.loads(value) for _, value in db.scan("entry/")]


class Probes(Contract):
    @call
    def play(self, probe: str):
        db.put_json("last", probe)
        return play(probe, entries)

    @query
    def ask(self, probe: str):
        return play(probe, entries)

    @query
    def last(self):
        return db.get_json("last", "")
