from althing.plugin import log

from probes import page, play

state = {"probe": ""}


def answer(text):
    log.info(f"answer: {text}")
    return []


def poll():
    return play(state["probe"], page, answer)
