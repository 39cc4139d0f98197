"""Runs ``althing.build APP_DIR OUT_DIR``, and lists what it reads in ``OUT_DIR/trace``.

Only paths below ``APP_DIR`` count, because a component's interpreter sees no others of the author.
"""

import os
import runpy
import sys
from pathlib import Path
from typing import Any

PROJECT = sys.argv[1] + os.sep
TRACE = Path(sys.argv[2]) / "trace"
LISTINGS = ("os.listdir", "os.scandir")

paths: set[str] = set()


def note(event: str, args: tuple[Any, ...]) -> None:
    reads = event == "open" and args[2] & os.O_ACCMODE == os.O_RDONLY
    # An import lists its package's folder, whose other files do not matter.
    lists = event in LISTINGS and "<frozen importlib" not in sys._getframe(1).f_code.co_filename
    if (reads or lists) and isinstance(args[0], (str, bytes, os.PathLike)):
        path = os.path.abspath(os.fsdecode(args[0]))
        if path.startswith(PROJECT):
            paths.add(path)


sys.addaudithook(note)
try:
    runpy.run_module("althing.build", run_name="__main__", alter_sys=True)
finally:
    TRACE.write_bytes(os.fsencode("\n".join(paths)))
