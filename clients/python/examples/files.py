"""Stores the file photo.jpg of the current folder, and fetches a copy."""

from althing_client import Node

node = Node.local()

node.put_file("/photos/summer #1.jpg", "photo.jpg")
copy = node.get_file("/photos/summer #1.jpg", "copy.jpg")
print(copy.content_type, copy.size)
