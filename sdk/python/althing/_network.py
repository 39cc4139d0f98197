"""Makes network calls fail with an explanation.

A component has no sockets. If a library tries one while it is imported, as ``urllib3`` does, the C
library keeps a handle from the build, and its next use traps without a traceback.
"""

import errno
import sys
from typing import NoReturn

_REASON = (
    "a program has no network of its own; an extension can call the HTTP operations, and a task "
    "can use `job.connect`"
)
_LOOKUPS = ("getaddrinfo", "getnameinfo", "gethostbyaddr", "gethostbyname", "gethostbyname_ex")


class NoNetworkError(OSError):
    """The program tried to use the network."""


def unwrapped(error: BaseException) -> BaseException:
    """The refusal behind ``error``, if any. HTTP libraries bury it in their own exceptions."""
    cause: BaseException | None = error
    while cause is not None and not isinstance(cause, NoNetworkError):
        cause = cause.__context__
    return cause or error


def _refuse(*_args: object, **_kwargs: object) -> NoReturn:
    raise NoNetworkError(errno.ENETUNREACH, _REASON)


def disable() -> None:
    """Patches the modules that are loaded. Call it after the build's last import."""
    if socket := sys.modules.get("socket"):
        socket.socket.__init__ = _refuse
        for name in _LOOKUPS:
            setattr(socket, name, _refuse)
            setattr(sys.modules["_socket"], name, _refuse)
    # For HTTPS, these would blame missing certificates or `ssl` before they reach a socket.
    if request := sys.modules.get("urllib.request"):
        request.UnknownHandler.https_open = _refuse
    if pools := sys.modules.get("urllib3.connectionpool"):
        pools.HTTPSConnectionPool._new_conn = _refuse
    if adapters := sys.modules.get("requests.adapters"):
        adapters.HTTPAdapter.send = _refuse
