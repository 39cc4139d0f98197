"""The client: typed operations, and bytes of any size through payloads of a limited size."""

from __future__ import annotations

import os
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Literal

from althing._errors import Error, Kind
from althing.extension._calls import Config, Host, call, payload_of
from althing.extension.operations import Actions, Queries

if TYPE_CHECKING:
    from althing.extension import types

#: A node reads no larger piece. Larger pieces of an upload would only cost memory.
PIECE_BYTES_MAX = 1 << 20
#: Room in a reply for the other fields of a piece.
_PIECE_FRAME_BYTES = 256
#: Bytes for a query are sent for this path.
SCRATCH = "/.althing/scratch"


@contextmanager
def optional() -> Iterator[None]:
    """Ends its block without an error if a call is ``not-found``. Other errors stay."""
    try:
        yield
    except Error as error:
        if error.kind is not Kind.NOT_FOUND:
            raise


class Client:
    """Calls operations. Each method blocks until the answer is there, or raises ``Error``.

    ``query:kv.get.v1`` is ``client.query.kv_get``. A parameter ``entry`` takes a UUID or a path.
    """

    def __init__(self, host: Host, config: Config) -> None:
        self._host = host
        self.config = config
        self.query = Queries(self.call)
        self.action = Actions(self.call)

    def call(self, operation: str, input: Any = None) -> Any:
        """Calls any operation by its name, without types."""
        return call(self._host, self.config.limits, operation, input)

    def call_with(self, operation: str, input: Mapping[str, Any], data: bytes) -> Any:
        """Calls an operation that has the fields ``data_base64`` and ``upload``.

        If ``data`` does not fit into the payload, it goes ahead as an upload.
        """
        if len(data) <= self._room_in(input):
            return self.call(operation, {**input, "data_base64": b64encode(data).decode()})
        if operation == "action:vdfs.write_sidecar.v1":
            path = self.query.vdfs_get_entry({"entry": input["entry"]})["path"] + "/.vdfs"
        else:
            path = SCRATCH if operation.startswith("query:") else input["path"]
        upload = {"name": self._upload(path, data), "size": len(data)}
        return self.call(operation, {**input, "upload": upload})

    def content(self, entry: types.QueryVdfsGetEntryV1Output) -> bytes:
        """All bytes of a described entry, which is a capsule or a plain value."""
        return b"".join(self.content_in_pieces(entry))

    def content_in_pieces(self, entry: types.QueryVdfsGetEntryV1Output) -> Iterator[bytes]:
        """The bytes of an entry, piece by piece. A plain value must fit into one reply."""
        path = entry["path"]
        if entry.get("content_type") is not None:
            yield from self._pieces(path, "query:capsule.read.v1", {"path": path})
            return
        item = self.query.kv_get({"key": path})
        if item.get("capsule_bytes") is not None:
            raise _changed(path)
        yield (item.get("value") or "").encode() or b64decode(item.get("value_base64") or "")

    def read_capsule(self, path: str) -> bytes:
        """All bytes of the capsule at ``path``."""
        return b"".join(self._pieces(path, "query:capsule.read.v1", {"path": path}))

    def put_capsule(self, path: str, data: bytes) -> None:
        """Puts a capsule at ``path``. An entry there keeps its UUID, metadata and sidecars."""
        upload = self._upload(path, data)
        self.action.capsule_put({"path": path, "upload": upload, "size": len(data)})

    def read_sidecar(self, entry: str, name: str, writer: str | None = None) -> bytes:
        """All bytes of a sidecar. ``writer`` is ``extension:NAME`` or ``key:HEX``; default: ours."""
        input = {"entry": entry, "name": name, "writer": writer}
        subject = f"sidecar {name!r} of {entry}"
        return b"".join(self._pieces(subject, "query:vdfs.read_sidecar.v1", input))

    def write_sidecar(self, entry: str, name: str, data: bytes) -> None:
        """Writes this extension's sidecar ``name``, of any size."""
        self.call_with("action:vdfs.write_sidecar.v1", {"entry": entry, "name": name}, data)

    def notify(self, webhook: str, text: str, idempotency_key: str | None = None) -> None:
        """Sends a notice to the credential ``webhook``. The key lets it detect duplicates."""
        self.action.alarm_notify(
            {"webhook": webhook, "text": text, "idempotency_key": idempotency_key}
        )

    def publish_mqtt(self, topic: str, payload: str) -> None:
        """Publishes a message at the realm's MQTT broker."""
        self.action.mqtt_publish({"topic": topic, "payload": payload})

    def demand(self, device: str, state: Literal["on", "off"] | None) -> None:
        """Asks for a device's state, which the node weighs like a rule. ``None`` withdraws it.

        Unless the demand is renewed within 15 minutes, the device returns to its safe state.
        """
        self.action.switch_demand({"name": device, "state": state})

    def _pieces(self, subject: str, operation: str, input: Mapping[str, Any]) -> Iterator[bytes]:
        length = _piece_bytes(_room(self.config.limits.reply_bytes_max, _PIECE_FRAME_BYTES))
        offset, version = 0, None
        while offset is not None:
            piece = self.call(operation, {**input, "offset": offset, "length": length})
            if version not in (None, piece["hash"]):
                raise _changed(subject)
            yield b64decode(piece["data_base64"])
            offset, version = piece.get("next"), piece["hash"]

    def _upload(self, path: str, data: bytes) -> str:
        # In a reload, two instances have one key. Their uploads for one path must not mix.
        name = f"sdk-{os.urandom(8).hex()}"
        # No offset has more digits than the size.
        step = _piece_bytes(self._room_in({"path": path, "upload": name, "offset": len(data)}))
        # An empty upload must begin, too.
        for offset in range(0, len(data) or 1, step):
            piece = b64encode(data[offset : offset + step]).decode()
            self.action.capsule_append(
                {"path": path, "upload": name, "offset": offset, "data_base64": piece}
            )
        return name

    def _room_in(self, input: Mapping[str, Any]) -> int:
        """The number of bytes that fit into a further field ``data_base64`` of ``input``."""
        used = len(payload_of({**input, "data_base64": ""}).encode())
        return _room(self.config.limits.payload_bytes_max, used)


def _room(limit: int, used: int) -> int:
    """The number of bytes whose base64 fits into the rest of ``limit``."""
    return max(limit - used, 0) // 4 * 3


def _piece_bytes(room: int) -> int:
    # Without any room, the host's error names the limit.
    return max(1, min(room, PIECE_BYTES_MAX))


def _changed(subject: str) -> Error:
    return Error(f"{subject}: changed during the read; read it again", Kind.CONFLICT)
