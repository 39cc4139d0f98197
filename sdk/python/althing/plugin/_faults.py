"""Why a bus did not do what it was asked. The text of each exception is for people."""


class Fault(Exception):
    """All of them. ``except Fault as fault`` and ``Reading.bad(name, unit, fault)`` go together."""

    @property
    def value(self) -> str:
        """The text, where a plugin of another host looks for it: in ``Err.value``."""
        return str(self)


class NoAnswer(Fault):
    """Nothing answers at this address."""

    def __init__(self, message: str = "no device answers") -> None:
        super().__init__(message)


class Stuck(Fault):
    """A device holds the line, and the host could not free it."""

    def __init__(self, message: str = "a device holds the line") -> None:
        super().__init__(message)


class Absent(Fault):
    """The board has no such bus, pin or LED."""


class Invalid(Fault):
    """The request cannot be right."""


class Denied(Fault):
    """The plugin's world does not have this interface."""


class Broken(Fault):
    """Anything else the system said, or a device that answers nonsense."""


# Tracebacks name them as authors import them.
for _fault in (Fault, *Fault.__subclasses__()):
    _fault.__module__ = "althing.plugin"
