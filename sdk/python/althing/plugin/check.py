"""Finds out whether a node can load a plugin: ``python -m althing.plugin.check FILE``.

The check reads the source and does not run it, because the first lines may already need the board.
"""

import ast
import symtable
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path

from althing.plugin._program import FILE, KINDS, LOGIC
from althing.plugin.interpreter import MODULES

__all__ = ["mistakes"]


def mistakes(source: str) -> list[str]:
    """The reasons for which the shared interpreter would refuse ``source``."""
    try:
        compile(source, FILE, "exec", dont_inherit=True)
    except (SyntaxError, ValueError) as error:
        return ["".join(traceback.format_exception_only(error)).rstrip()]
    found = [
        f"{FILE}, line {line}: a node has no module {name}; a plugin is one file, and can import "
        f"althing.plugin, {', '.join(MODULES)}"
        for line, name in _imports(ast.parse(source))
        if name.partition(".")[0] not in ("althing", *MODULES)
    ]
    symbols = symtable.symtable(source, FILE, "exec").get_symbols()
    defined = {symbol.get_name() for symbol in symbols if symbol.is_assigned()}
    has_class = any(name.endswith(LOGIC) for name in defined)
    if not has_class and not any(kind.function in defined for kind in KINDS):
        wanted = ", ".join(f"`{kind.function}` (a {kind.name})" for kind in KINDS)
        found.append(f"{FILE}: define one of the functions {wanted}")
    return found


def _imports(node: ast.AST) -> Iterator[tuple[int, str]]:
    """Line and module of each import. An import below `if` or `try` may never run, or may fail."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import):
            yield from ((child.lineno, alias.name) for alias in child.names)
        elif isinstance(child, ast.ImportFrom):
            yield child.lineno, "." * child.level + (child.module or "")
        elif not isinstance(child, (ast.If, ast.Try, ast.expr)):
            yield from _imports(child)


if __name__ == "__main__":
    sys.exit("\n".join(mistakes(Path(sys.argv[1]).read_text(encoding="utf-8"))) or None)
