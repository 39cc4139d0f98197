"""The import ``capsules``. Only a component whose world has this import loads this module."""

from typing import Any

from wit_world.imports import capsules

from althing._capsules import CapsuleHost, Info
from althing._guest import Guest, _asked


def _info(info: Any) -> Info:
    return Info(info.id, info.size, info.holds)


class _Capsules(CapsuleHost):
    def stat(self, capsule: str) -> Info:
        return _info(_asked(capsules.stat, capsule))

    def hold(self, capsule: str) -> Info:
        return _info(_asked(capsules.hold, capsule))

    def release(self, id: str) -> None:
        _asked(capsules.release, id)

    def open(self, capsule: str) -> int:
        return _asked(capsules.open, capsule)

    def read(self, reader: int, length: int) -> bytes:
        return _asked(capsules.read, reader, length)

    def seek(self, reader: int, offset: int) -> None:
        _asked(capsules.seek, reader, offset)

    def close(self, handle: int) -> None:
        _asked(capsules.close, handle)

    def create(self) -> int:
        return _asked(capsules.create)

    def write(self, writer: int, data: bytes) -> None:
        _asked(capsules.write, writer, data)

    def finish(self, writer: int) -> Info:
        return _info(_asked(capsules.finish, writer))


def provide() -> None:
    """Gives the host of the component its capsules."""
    Guest.capsules = _Capsules()
