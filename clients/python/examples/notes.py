"""Writes notes, reads one, and follows the changes of all."""

from althing_client import AlthingError, Node

node = Node.local()

written = node.action.kv_put({"key": "/notes/first", "value": "hello"})
note = node.query.kv_get({"key": "/notes/first"}, read=written["modify"])
print("the note says", note.get("value"))

last_id = ""
for id, change in node.watch(prefix="/notes/", start=written["modify"]):
    print("changed:", change.get("key"))
    last_id = id
    break

# A program that keeps the id can stop, and go on later.
node.action.kv_put({"key": "/notes/second", "value": "bye"})
for _, change in node.watch(prefix="/notes/", last_id=last_id):
    print("then:", change.get("key"))
    break

try:
    node.query.kv_get({"key": "/notes/none"})
except AlthingError as error:
    print("no such note:", error.kind)
