"""Write contracts and actors for Althing in Python. :mod:`althing.actor` explains actors.
:mod:`althing.extension` is for extensions, and :mod:`althing.task` for tasks.

A contract is a class. Its methods are functions with typed arguments: a ``@call`` runs an
instruction, a ``@query`` answers a question. Arguments come as JSON and are checked against the
types; what a method returns goes out as JSON::

    from althing import Contract, U64, call, db, query

    class Greeter(Contract):
        @call
        def greet(self, name: str) -> str:
            count = db.get_json(name, 0) + 1
            db.put_json(name, count)
            return f"hello, {name}"

        @query
        def count(self, name: str) -> int:
            return db.get_json(name, 0)

The same code runs in plain Python, against a realm in memory::

    from althing.testing import Realm

    realm = Realm(Greeter)
    assert realm.call("greet", name="Ada") == "hello, Ada"
    assert realm.query("count", name="Ada") == 1

**What holds.** Each call gets a fresh interpreter, as it was after the imports: globals and
attributes start anew, only :mod:`althing.db` and tables last. An exception undoes all that the call wrote and
emitted, and its text becomes the outcome: say why with :class:`Error`. Of any other exception the
outcome holds type and message, and the log the traceback (``althing program logs PROGRAM``).

**What others see.** The docstrings of the class, its calls and its queries are for who uses them:
they become a part of the component, with the types and defaults of the arguments.

**What there is not.** No clock but the realm's (``time.time()`` gives it too), no randomness but
the entry's seed (``random`` and ``uuid4`` start from it too), no files but :mod:`althing.capsules`,
no network, no threads, no ``async``. A set iterates in the same order on every node, but in no order
that means anything: where order matters, sort.

**Imports.** An ``import`` inside a function works. A module whose name is computed, as for
``importlib.import_module``, must also be imported at the top of a file.

**Time zones.** :mod:`zoneinfo` works. Its zones are those of the build, on every node.
"""

from althing import actor, context, crypto, db, events, log, programs
from althing._contract import Contract, call, query
from althing._errors import Error, Kind, ensure
from althing._types import I8, I16, I32, I64, U8, U16, U32, U64
from althing.actor import Actor

__all__ = [
    "I8",
    "I16",
    "I32",
    "I64",
    "U8",
    "U16",
    "U32",
    "U64",
    "Actor",
    "Contract",
    "Error",
    "Kind",
    "actor",
    "call",
    "context",
    "crypto",
    "db",
    "ensure",
    "events",
    "log",
    "programs",
    "query",
]
