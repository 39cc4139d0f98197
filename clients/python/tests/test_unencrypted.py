"""No token crosses the network unencrypted."""

import socket
import unittest
from unittest.mock import patch

from althing_client import AlthingError, Node


class Unencrypted(unittest.TestCase):
    def test_nothing_is_sent_to_another_machine(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server:
            node = Node(f"http://127.0.0.1:{server.getsockname()[1]}", "secret")
            # The connection is local, but looks as if it left the machine.
            elsewhere = patch.object(socket.socket, "getpeername", return_value=("192.0.2.1", 3000))
            with elsewhere, self.assertRaisesRegex(AlthingError, "the token was not sent"):
                node.query.kv_get({"key": "/a"})
            with server.accept()[0] as connection:
                self.assertEqual(connection.recv(1), b"")
