"""The operations of the mock. ``query:kv.get.v1`` is the method ``query_kv_get_v1``."""

import re
from base64 import b64encode
from collections.abc import Callable
from typing import Any

from althing._errors import Error, Kind
from althing.extension._client import SCRATCH
from althing.extension._life import Change
from althing.extension.testing._tree import (
    File,
    Json,
    Tree,
    bounded,
    bytes_in,
    check_revision,
    folder,
    piece,
    rooted,
    time_us,
)

#: A node looks at the ending of the path. The mock does not.
_MEDIA_TYPE = "application/octet-stream"
_PAGE, _PAGE_MAX = 100, 1_000


class Operations(Tree):
    """The tree with its operations."""

    def run(self, writer: str, operation: str, input: Json) -> tuple[Json, list[Change]]:
        """Gives the output, and the changes."""
        run = getattr(self, re.sub("[:.]", "_", operation), None) if ":" in operation else None
        if run is None:
            # An extension would take `not-found` for an entry that is gone, and the test would pass.
            raise Error(f"{operation}: is not in the mock; use MockHost.answer", Kind.INTERNAL)
        self.writer, self.changes = writer, []
        self.index += operation.startswith("action:")
        try:
            return run(_without_nulls(input)), self.changes
        except KeyError as missing:
            raise Error(f"input of {operation}: lacks {missing}", Kind.INVALID) from None

    def inlined(self, operation: str, input: Json) -> Json:
        """A test's answer should see the same input, whatever the size of the file."""
        if not operation.startswith("query:") or not isinstance(input.get("upload"), dict):
            return input
        data = b64encode(self.receive(SCRATCH, input)).decode()
        return _without_nulls({**input, "upload": None, "data_base64": data})

    def action_vdfs_create_entry_v1(self, input: Json) -> Json:
        data = self.receive(input["path"], input)
        path = self.free(input["path"], input.get("on_conflict"))
        changed = self.write(path, data, input.get("content_type", _MEDIA_TYPE))
        file = self.files[path]
        file.name, file.entry_type = input.get("name"), input.get("entry_type")
        file.metadata = input.get("metadata", {})
        return changed

    def action_vdfs_update_metadata_v1(self, input: Json) -> Json:
        file, namespace, new = self.find(input["entry"]), input["namespace"], input["fields"]
        check_revision(file.revision, input)
        old = file.metadata.pop(namespace, {})
        if fields := _without_nulls(new if input.get("replace") else old | new):
            file.metadata[namespace] = fields
        return self.note(file, "metadata")

    def action_vdfs_move_entry_v1(self, input: Json) -> Json:
        file = self.find(input["entry"])
        to = self.free(input["to"], input.get("on_conflict"))
        self.remove(file)
        self.files[to] = file
        return self.write(to, file.data, file.content_type)

    def action_vdfs_delete_entry_v1(self, input: Json) -> Json:
        return self.remove(self.find(input["entry"]))

    def query_vdfs_get_entry_v1(self, input: Json) -> Json:
        return self.find(input["entry"]).shown()

    def query_vdfs_list_entries_v1(self, input: Json) -> Json:
        return self._page(input, lambda _: True)

    def query_vdfs_search_v1(self, input: Json) -> Json:
        def takes(entry: Json) -> bool:
            has = entry["metadata"]
            wanted = input.get("metadata", {}).items()
            return (
                all(name in has and has[name] | fields == has[name] for name, fields in wanted)
                and input.get("entry_type") in (None, entry["entry_type"])
                and _has_text([entry["name"], entry["path"], has], input.get("text", "").lower())
            )

        return self._page({**input, "recursive": True}, takes)

    def _page(self, input: Json, takes: Callable[[Json], bool]) -> Json:
        start, last = folder(input.get("path", "/")), input.get("after", "")
        length = bounded(input, "limit", _PAGE, _PAGE_MAX)
        page: Json = {"entries": [], "folders": []}
        for path in sorted(path for path in self.files if path.startswith(start)):
            slash = -1 if input.get("recursive") else path.find("/", len(start))
            item = path if slash < 0 else path[: slash + 1]
            if item <= last:
                continue
            if len(page["entries"]) + len(page["folders"]) == length:
                return {**page, "next": last}
            if slash >= 0:
                page["folders"].append(item)
            elif takes(entry := self.files[path].shown()):
                page["entries"].append(entry)
            last = item
        return page

    def action_vdfs_write_sidecar_v1(self, input: Json) -> Json:
        file = self.find(input["entry"])
        data = self.receive(f"{file.path}/.vdfs", input)
        check_revision(file.revision, input)
        file.sidecars[self.writer, input["name"]] = (data, self.index)
        return self.note(file, "sidecar", input["name"])

    def query_vdfs_read_sidecar_v1(self, input: Json) -> Json:
        writer, name = input.get("writer", self.writer), input["name"]
        sidecar = self.find(input["entry"]).sidecars.get((writer, name))
        if sidecar is None:
            said = f"sidecar {name!r} of {input['entry']}: {writer} has not written it"
            raise Error(said, Kind.NOT_FOUND)
        return piece(sidecar[0], input)

    def query_vdfs_list_sidecars_v1(self, input: Json) -> Json:
        file = self.find(input["entry"])
        sidecars = [
            {
                "name": name,
                "writer": writer,
                "path": f"{file.path}/.vdfs/sidecars/{writer}/{name}",
                "size": len(data),
                "modified_us": time_us(index),
            }
            for (writer, name), (data, index) in sorted(file.sidecars.items())
        ]
        return {"sidecars": sidecars}

    def action_capsule_append_v1(self, input: Json) -> Json:
        path, name, offset = input["path"], input["upload"], input.get("offset", 0)
        data = (self.take(path, name, offset) if offset else b"") + bytes_in(input, "data")
        self.uploads[rooted(path), name] = data
        return {"offset": len(data)}

    def action_capsule_put_v1(self, input: Json) -> Json:
        path = rooted(input["path"])
        data = self.take(path, input["upload"], input["size"])
        check_revision(self.files[path].revision if path in self.files else 0, input)
        self.write(path, data, input.get("content_type", _MEDIA_TYPE))
        return {"index": self.index}

    def query_capsule_read_v1(self, input: Json) -> Json:
        file = self.find(rooted(input["path"]))
        if file.content_type is None:
            raise Error(f"capsule {file.path}: is a plain value", Kind.NOT_FOUND)
        return piece(file.data, input)

    def query_kv_get_v1(self, input: Json) -> Json:
        key = _key(input, "key")
        if key not in self.files:
            raise Error(f"key {key}: does not exist", Kind.NOT_FOUND)
        return _item(self.files[key], keys_only=False)

    def query_kv_list_v1(self, input: Json) -> Json:
        prefix, after = _key(input, "prefix"), _key(input, "after")
        length = bounded(input, "limit", _PAGE, _PAGE_MAX)
        keys = sorted(key for key in self.files if key.startswith(prefix) and key > after)
        items = [_item(self.files[key], input.get("keys_only", False)) for key in keys[:length]]
        return {"items": items, "more": len(keys) > length, "index": self.index}

    def action_kv_put_v1(self, input: Json) -> Json:
        key = _key(input, "key")
        self.write(key, bytes_in(input, "value"), None)
        return {"create": self.files[key].created, "modify": self.index}

    def action_kv_delete_v1(self, input: Json) -> Json:
        file = self.files.get(_key(input, "key"))
        if file is not None:
            self.remove(file)
        return {"existed": file is not None, "index": self.index}


def _without_nulls(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if value is not None}


def _has_text(value: Any, lowercase: str) -> bool:
    if isinstance(value, dict):
        value = list(value.values())
    if isinstance(value, list):
        return any(_has_text(item, lowercase) for item in value)
    return isinstance(value, str) and lowercase in value.lower()


def _key(input: Json, name: str) -> str:
    try:
        return bytes_in(input, name).decode()
    except UnicodeDecodeError:
        raise Error("key: the mock keeps only UTF-8; use MockHost.answer", Kind.INTERNAL) from None


def _item(file: File, keys_only: bool) -> Json:
    item = {"key": file.path, "create": file.created, "modify": file.revision}
    # The value of a capsule's key is a sealed record, which the mock does not have.
    if file.content_type is not None:
        return {**item, "capsule_bytes": len(file.data)}
    if keys_only:
        return item
    try:
        return {**item, "value": file.data.decode()}
    except UnicodeDecodeError:
        return {**item, "value_base64": b64encode(file.data).decode()}
