"""Write extensions for Althing in Python: guests that act on a realm through its operations.

An extension is a class in ``app.py``. The host makes an instance, and brings it events::

    from althing.extension import Change, Event, Extension, optional

    class Byline(Extension):
        def on_event(self, event: Event) -> None:
            if isinstance(event, Change) and event.kind == "written":
                with optional():
                    self.client.action.vdfs_update_metadata(
                        {"entry": event.path, "namespace": "by", "fields": {"writer": event.writer}}
                    )

Attributes last from event to event, until the host replaces the instance. So lasting data belongs
in the realm. There are no files, no sockets and no threads. :mod:`althing.log`, ``print`` and
tracebacks write to ``althing extension logs``.

:mod:`althing.extension.types` has the input and the output of each operation.
:mod:`althing.extension.web` has HTTP requests and responses.
:mod:`althing.extension.testing` runs the same code in plain Python.
"""

from althing._errors import Error, Kind
from althing.extension._calls import Config, Limits
from althing.extension._client import Client, optional
from althing.extension._household import Firing, Reading
from althing.extension._job import Job
from althing.extension._life import Change, Event, Extension, Other, Progress, Published, Resync

__all__ = [
    "Change",
    "Client",
    "Config",
    "Error",
    "Event",
    "Extension",
    "Firing",
    "Job",
    "Kind",
    "Limits",
    "Other",
    "Progress",
    "Published",
    "Reading",
    "Resync",
    "optional",
]
