"""Host style needs names like `BUCKET.localhost`, which not every resolver knows.

The AWS CLI loads this file, because its folder is in `PYTHONPATH`.
"""

import socket
from typing import Any

system = socket.getaddrinfo


def resolve(host: Any, *args: Any, **options: Any) -> Any:
    is_own = isinstance(host, str) and host.endswith(("localhost", ".test"))
    return system("127.0.0.1" if is_own else host, *args, **options)


socket.getaddrinfo = resolve
