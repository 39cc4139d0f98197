from althing import Actor

from probes import page, play


class Probes(Actor):
    def init(self):
        return {"answer": "", "entries": []}

    def handle(self, message, state):
        def entries():
            state["entries"] = state["entries"] or page()
            return state["entries"]

        return play(message, entries, lambda text: state | {"answer": text})
