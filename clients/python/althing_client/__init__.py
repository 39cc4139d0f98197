"""Use a node of Althing from Python: `Node.local().query.kv_get({"key": "/a"})`."""

from .errors import AlthingError, CallsFailed
from .files import Downloaded
from .node import Node
from .operations import Read
from .stream import Followed

__all__ = ["AlthingError", "CallsFailed", "Downloaded", "Followed", "Node", "Read"]
