"""Prints each changed key below a prefix. Arguments: URL TOKEN CA_FILE PREFIX FIRST_INDEX."""

import sys

from althing_client import Node

url, token, ca_file, prefix, start = sys.argv[1:]
for change in Node(url, token, ca_file=ca_file).watch(prefix=prefix, start=int(start)):
    print(change.data["key"], flush=True)
