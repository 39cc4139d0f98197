"""Finds out whether a node can load a plugin: ``python -m althing.plugin.check FILE``.

The check reads the source and does not run it, because the first lines may already need the board.
"""

import ast
import importlib
import pkgutil
import symtable
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from althing.plugin._offered import PAGE
from althing.plugin._program import FILE, KINDS, LOGIC, no_async
from althing.plugin._wit_world import import_generated, is_generated
from althing.plugin.interpreter import MODULES, SUBMODULES, import_remedy

__all__ = ["mistakes"]


class _Import(NamedTuple):
    line: int
    module: str
    members: list[str]
    """The names after ``from MODULE import``."""


def mistakes(source: str) -> list[str]:
    """The reasons for which the shared interpreter would refuse ``source``."""
    try:
        compile(source, FILE, "exec", dont_inherit=True)
    except (SyntaxError, ValueError) as error:
        return ["".join(traceback.format_exception_only(error)).rstrip()]
    tree = ast.parse(source)
    imports = list(_imports(tree))
    found = [f"{FILE}, line {it.line}: {why}" for it in imports for why in _refusals(it)]
    found += [f"{FILE}, line {it.lineno}: {no_async(it.name)}" for it in _async_hooks(tree)]
    symbols = symtable.symtable(source, FILE, "exec").get_symbols()
    defined = {symbol.get_name() for symbol in symbols if symbol.is_assigned()}
    has_class = any(name.endswith(LOGIC) for name in defined)
    if not has_class and not any(kind.function in defined for kind in KINDS):
        wanted = ", ".join(f"`{kind.function}` (a {kind.name})" for kind in KINDS)
        if any(is_generated(it.module) for it in imports):
            wanted += f", or a class like `Dht22Logic`; see {PAGE}"
        found.append(f"{FILE}: define one of the functions {wanted}")
    return found


def _imports(node: ast.AST) -> Iterator[_Import]:
    """Each import. An import below `if` or `try` may never run, or may fail."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import):
            yield from (_Import(child.lineno, alias.name, []) for alias in child.names)
        elif isinstance(child, ast.ImportFrom):
            module = "." * child.level + (child.module or "")
            yield _Import(child.lineno, module, [alias.name for alias in child.names])
        elif not isinstance(child, (ast.If, ast.Try, ast.expr)):
            yield from _imports(child)


def _refusals(statement: _Import) -> list[str]:
    """Why an import would fail on a node."""
    _, module, members = statement
    if is_generated(module):
        try:
            import_generated(module, members)
        except ImportError as error:
            return [str(error)]
        return []
    if module.partition(".")[0] == "althing":
        return []
    wanted = [module]
    if module in MODULES:
        wanted += [f"{module}.{name}" for name in _submodules(module) if name in members]
    lacking = [name for name in wanted if name not in (*MODULES, *SUBMODULES)]
    return [f"a node has no module {name}; {import_remedy(MODULES)}" for name in lacking]


def _submodules(module: str) -> list[str]:
    folders = getattr(importlib.import_module(module), "__path__", [])
    return [found.name for found in pkgutil.iter_modules(folders)]


def _async_hooks(tree: ast.Module) -> Iterator[ast.AsyncFunctionDef]:
    """The functions and methods that a node would call, and that are ``async``."""
    hooks = [kind.function for kind in KINDS]
    classes = [it for it in tree.body if isinstance(it, ast.ClassDef) and it.name.endswith(LOGIC)]
    for body in [tree.body, *(it.body for it in classes)]:
        yield from (it for it in body if isinstance(it, ast.AsyncFunctionDef) and it.name in hooks)


if __name__ == "__main__":
    sys.exit("\n".join(mistakes(Path(sys.argv[1]).read_text(encoding="utf-8"))) or None)
