"""Runs the plugins in plain Python, on fake boards: ``python3 -m unittest`` in the folder above."""

import importlib.util
import sys
from pathlib import Path
from typing import Any

PLUGINS = Path(__file__).resolve().parent.parent

sys.path.insert(0, str(PLUGINS.parents[1] / "sdk/python"))


def plugin(name: str) -> Any:
    """A new instance of the plugin ``name``."""
    spec = importlib.util.spec_from_file_location(
        Path(name).name.replace("-", "_"), PLUGINS / f"{name}.py"
    )
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
