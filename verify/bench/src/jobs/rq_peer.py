"""A worker of rq, and the loads on rq. `rq.rs` runs this script and reads its JSON."""

import json
import os
import sys
import time
from collections.abc import Callable

from redis import Redis, RedisError
from rq import Queue, SimpleWorker

# `int()` does nothing, and needs no import.
EMPTY = "builtins.int"
TIMEOUT_S = 120
POLL_S = 0.01

redis = Redis.from_url(os.environ["REDIS_URL"])
queue = Queue(connection=redis)


def until(what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + TIMEOUT_S
    while not holds():
        if time.monotonic() > end:
            sys.exit(f"rq: waited {TIMEOUT_S} s for {what}")
        time.sleep(POLL_S)


def answers() -> bool:
    try:
        return bool(redis.ping())
    except RedisError:
        return False


def done() -> int:
    return int(redis.zcard(queue.finished_job_registry.key))


def work() -> None:
    """Runs jobs without a fork and without log lines."""
    worker = SimpleWorker([queue], connection=redis, log_job_description=False)
    worker.work(logging_level="ERROR")


def full(workers: float, batch: float, jobs_max: float, warm_up: float, measured: float) -> float:
    """Keeps the queue filled. Gives the results per second."""
    until("the workers", lambda: SimpleWorker.count(connection=redis) == workers)
    requests = [Queue.prepare_data(EMPTY)] * int(batch)
    sent = done()

    def has_room() -> bool:
        return sent - done() + batch <= jobs_max

    def fill(seconds: float) -> float:
        nonlocal sent
        begun, before = time.monotonic(), done()
        while time.monotonic() < begun + seconds or done() == before:
            until("room in the queue", has_room)
            sent += len(queue.enqueue_many(requests))
        return (done() - before) / (time.monotonic() - begun)

    fill(warm_up)
    per_second = fill(measured)
    # On a slow disk, the remaining jobs would take a minute.
    dropped, _ = redis.pipeline().llen(queue.key).delete(queue.key).execute()
    until("the last results", lambda: done() == sent - dropped)
    return per_second


def paced(per_second: float, count: float) -> list[float]:
    """Gives the seconds from each request until a worker has marked the job as started."""
    begun, before = time.monotonic(), done()
    jobs = []
    for number in range(int(count)):
        time.sleep(max(0.0, begun + number / per_second - time.monotonic()))
        jobs.append(queue.enqueue(EMPTY))
    until("the last results", lambda: done() == before + count)
    for job in jobs:
        job.refresh()
    return [(job.started_at - job.created_at).total_seconds() for job in jobs]


if __name__ == "__main__":
    modes: dict[str, Callable[..., object]] = {"work": work, "full": full, "paced": paced}
    until("Redis", answers)
    print(json.dumps(modes[sys.argv[1]](*map(float, sys.argv[2:]))))
