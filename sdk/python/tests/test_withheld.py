"""An actor has no clock and no randomness."""

import logging
import random
import secrets
import time
import unittest
import uuid
from datetime import UTC, date, datetime

from althing import Actor
from althing.testing import Error, Stage


def state_of(work):
    class One(Actor):
        def init(self):
            return str(work())

    return Stage().spawn("one", One)


class Withheld(unittest.TestCase):
    def test_the_clock_fails_with_the_remedy(self):
        for work in [
            lambda: time.time(),
            lambda: time.localtime(None),
            lambda: time.strftime("%Y"),
            lambda: datetime.now(UTC),
            lambda: datetime.today(),  # noqa: DTZ002
            lambda: date.today(),
        ]:
            with self.assertRaisesRegex(Error, "no clock; put the time into the message"):
                state_of(work)
            work()

    def test_randomness_fails_with_the_remedy(self):
        for work in [
            lambda: random.random(),
            lambda: random.randint(1, 6),
            lambda: random.Random().choice("ab"),
            lambda: (random.seed(1), random.seed(), random.random()),
            uuid.uuid4,
            secrets.token_hex,
        ]:
            with self.assertRaisesRegex(Error, "no randomness; put the number"):
                state_of(work)
            work()

    def test_a_given_time_or_seed_works(self):
        def restored():
            generator = random.Random()
            generator.setstate(random.Random(1).getstate())
            return generator.random()

        for work in [
            lambda: time.strftime("%Y", time.gmtime(0)),
            lambda: datetime.strptime("24.12.2026", "%d.%m.%Y"),
            lambda: random.Random(1).randint(1, 1000),
            lambda: (random.seed(1), random.random()),
            restored,
            lambda: logging.makeLogRecord({"msg": "hello"}).getMessage(),
        ]:
            self.assertEqual(state_of(work), str(work()))


if __name__ == "__main__":
    unittest.main()
