"""Imports that happen after a component was built, when it has no files to import from."""

import sys

#: What Python itself imports late, when one of its functions is called. Each takes memory in every
#: component.
MODULES: tuple[str, ...] = (
    # `strptime` of `datetime` and `time`.
    "_strptime",
    # "\N{DEGREE SIGN}" in a source, and the widths of characters in a traceback.
    "unicodedata",
    "encodings.ascii",
    "encodings.cp437",
    "encodings.cp850",
    "encodings.cp1250",
    "encodings.cp1251",
    "encodings.cp1252",
    "encodings.idna",
    "encodings.iso8859_15",
    "encodings.latin_1",
    "encodings.punycode",
    "encodings.raw_unicode_escape",
    "encodings.unicode_escape",
    "encodings.utf_8_sig",
    "encodings.utf_16",
    "encodings.utf_16_be",
    "encodings.utf_16_le",
    "encodings.utf_32",
    "encodings.utf_32_be",
    "encodings.utf_32_le",
)


class _Missing:
    """The finder that is asked last for a module."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        # Libraries ask `importlib.util.find_spec` for optional modules, and expect no exception.
        if sys._getframe(2).f_globals.get("__name__") == "importlib.util":
            return
        raise missing(name)


def missing(name: str) -> ModuleNotFoundError:
    """The error for a module that the build has not imported."""
    return ModuleNotFoundError(
        f"No module named {name!r} in this component; import it at the top of the file", name=name
    )


def explain_missing_modules() -> None:
    """From now on, an import that fails names the remedy. Call it after the build's last import."""
    sys.meta_path.append(_Missing())
