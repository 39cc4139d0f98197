"""The template, and a tour of the SDK. The tour runs on the mock and on a node, so the two agree."""

from collections.abc import Callable
from typing import Any

from althing import log
from althing.extension import Change, Client, Error, Event, Progress, Published, optional

from counter import Counter
from pinboard import Board


class Tourist(Counter, Board):
    def on_event(self, event: Event) -> Progress:
        match event:
            case Change(path="/notes/tour"):
                tour(self.client)
                print("the tour is over")
            case Change(path="/notes/defect"):
                log.info(str(1 // 0))
            case Change(path="/notes/hurry"):
                for _ in range(self.client.config.limits.calls_per_minute + 1):
                    self.client.query.kv_get({"key": "/notes/hurry"})
                log.info("the calls are over")
            case Published(topic=topic, payload=payload):
                log.info(f"heard {payload['word']} at {topic}")
            case _:
                return super().on_event(event)
        return Progress.DONE


def kind_of(call: Callable[[], Any]) -> str | None:
    try:
        call()
    except Error as error:
        return error.kind.value
    return None


def tour(client: Client) -> None:
    id = entries(client)
    pages(client)
    large_bytes(client, id)
    keys(client)
    client.action.vdfs_delete_entry({"entry": id})
    with optional():
        client.write_sidecar(id, "late", b"")
        raise AssertionError("the entry is still there")


def entries(client: Client) -> str:
    action = client.action
    letter: Any = {"name": "To Åda", "path": "/tour/a.txt", "on_conflict": "rename"}
    id = action.vdfs_create_entry(letter)["id"]
    assert action.vdfs_create_entry(letter)["path"] == "/tour/a-2.txt"
    assert kind_of(lambda: action.vdfs_move_entry({"entry": id, "to": "/tour/a-2.txt"})) == "conflict"
    changes: list[Any] = [{"city": "Oslo", "sent": False}, {"sent": None}]
    for fields in changes:
        action.vdfs_update_metadata({"entry": id, "namespace": "post", "fields": fields})
    client.write_sidecar(id, "stamp", b"red")
    action.vdfs_move_entry({"entry": id, "to": "/tour/sent/a.txt"})
    moved = client.query.vdfs_get_entry({"entry": "/tour/sent/a.txt"})
    assert (moved["id"], moved["name"], moved["entry_type"]) == (id, "To Åda", "file")
    assert moved["metadata"] == {"post": {"city": "Oslo"}}
    assert client.read_sidecar(id, "stamp", f"extension:{client.config.name}") == b"red"
    assert kind_of(lambda: client.read_sidecar(id, "stamp", "extension:other")) == "not-found"
    stale: Any = {"entry": id, "name": "stamp", "if_revision": moved["revision"] - 1}
    assert kind_of(lambda: action.vdfs_write_sidecar(stale)) == "conflict"
    return id


def pages(client: Client) -> None:
    first = client.query.vdfs_list_entries({"path": "/tour", "limit": 1})
    assert [entry["path"] for entry in first["entries"]] == ["/tour/a-2.txt"]
    second = client.query.vdfs_list_entries({"path": "/tour", "after": first["next"]})
    assert (second["entries"], second["folders"], second.get("next")) == ([], ["/tour/sent/"], None)
    searches: list[Any] = [{"text": "OSLO"}, {"metadata": {"post": {"city": "Oslo"}}}]
    for search in searches:
        found = client.call("query:vdfs.search.v1", {"path": "/tour", **search})
        assert [entry["path"] for entry in found["entries"]] == ["/tour/sent/a.txt"]


def large_bytes(client: Client, id: str) -> None:
    data = bytes(at % 251 for at in range(2 * client.config.limits.payload_bytes_max))
    client.write_sidecar(id, "scan", data)
    for content in [data, b""]:
        client.put_capsule("/tour/sent/a.txt", content)
        assert client.content(client.query.vdfs_get_entry({"entry": id})) == content
    assert client.read_sidecar(id, "scan") == data
    sidecars = client.query.vdfs_list_sidecars({"entry": id})["sidecars"]
    assert [sidecar["size"] for sidecar in sidecars] == [len(data), 3]
    made = client.call_with("action:vdfs.create_entry.v1", {"path": "/tour/large"}, data)
    assert client.read_capsule(made["path"]) == data


def keys(client: Client) -> None:
    put = client.action.kv_put({"key": "/tour/key", "value_base64": "/w=="})
    entry = client.query.vdfs_get_entry({"entry": "/tour/key"})
    assert (entry["name"], entry["entry_type"], entry["revision"]) == ("key", "value", put["modify"])
    assert client.content(entry) == b"\xff"
    assert kind_of(lambda: client.read_capsule("/tour/key")) == "not-found"
    page = client.query.kv_list({"prefix": "/tour/key"})
    assert (len(page["items"]), page["more"]) == (1, False)
    assert client.action.kv_delete({"key": "/tour/key"})["existed"]
    assert kind_of(lambda: client.content(entry)) == "not-found"
