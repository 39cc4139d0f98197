"""The official client of MCP uses a real node, over standard input and output and over HTTP."""

import asyncio
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator
from mcp import Client, MCPError, StdioServerParameters
from mcp.client.oauth import BearerAuth

ALTHING = os.environ["ALTHING_BINARY"]
HOME = tempfile.TemporaryDirectory(prefix="althing-mcp-")
DATA = Path(HOME.name) / "data"

# No client may find the developer's own proxies or nodes.
for variable in set(os.environ) - {"PATH", "LD_LIBRARY_PATH"}:
    del os.environ[variable]
os.environ.update(HOME=HOME.name, ALTHING_DATA=str(DATA))


def setUpModule() -> None:
    unittest.addModuleCleanup(HOME.cleanup)
    up = [ALTHING, "--json", "up", "--listen", "127.0.0.1:0"]
    node = subprocess.Popen(up, stdout=subprocess.PIPE, env=os.environ | {"ALTHING_LOG": "off"})
    unittest.addModuleCleanup(node.communicate)
    unittest.addModuleCleanup(node.kill)
    # A node prints its first line once it serves.
    assert node.stdout and node.stdout.readline()


def althing(*args: str) -> Any:
    return json.loads(subprocess.check_output([ALTHING, "--json", *args], timeout=120))


def token(name: str, *flags: str) -> Path:
    file = Path(HOME.name) / f"{name}.token"
    althing("token", "new", name, *flags, "--out", str(file))
    return file


def over_stdio(token: Path, mode: str = "auto") -> Any:
    args = ["--token-file", str(token), "mcp"]
    server = StdioServerParameters(command=ALTHING, args=args, env=dict(os.environ))
    return Client(server, mode=mode, read_timeout_seconds=120)


def over_http(token: Path, mode: str = "auto") -> Any:
    address = (DATA / "address").read_text().strip().removeprefix("http://")
    auth = BearerAuth(token.read_text().strip())
    return Client(f"http://{address}/mcp", auth=auth, mode=mode, read_timeout_seconds=120)


async def tools(client: Any) -> dict[str, Any]:
    return {tool.name: tool for tool in (await client.list_tools()).tools}


class Assistant(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        althing("mcp", "pick", "--default")

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)

    async def fails(self, client: Any, tool: str, arguments: Any, words: str) -> None:
        result = await client.call_tool(tool, arguments)
        self.assertTrue(result.is_error, result)
        self.assertIn(words, result.content[0].text)

    async def test_both_transports_work_with_and_without_a_handshake(self) -> None:
        notes = token("notes", "--grant", "sys/get|put", "--prefix", "/notes")
        for connect in (over_stdio, over_http):
            for mode in ("auto", "legacy"):
                with self.subTest(transport=connect.__name__, mode=mode):
                    async with connect(notes, mode) as client:
                        await self.keeps_a_note(client, f"/notes/{connect.__name__}-{mode}")

    async def keeps_a_note(self, client: Any, key: str) -> None:
        offered = await tools(client)
        self.assertTrue(offered["kv_get"].annotations.read_only_hint)
        self.assertIs(offered["kv_put"].annotations.read_only_hint, False)
        self.assertFalse({"kv_list", "kv_delete", "house_show"} & offered.keys())

        value = 'Grüße, 世界 "007"\n'
        self.assertFalse((await client.call_tool("kv_put", {"key": key, "value": value})).is_error)
        read = await client.call_tool("kv_get", {"key": key})
        self.assertEqual(read.structured_content["value"], value)
        self.assertEqual(json.loads(read.content[0].text), read.structured_content)
        self.assertEqual(althing("kv", "get", key)["value"], value)

        await self.fails(client, "kv_put", {"key": "/other", "value": ""}, "althing grant")
        await self.fails(client, "kv_delete", {"key": key}, "lacks a grant for sys/delete")
        await self.fails(client, "kv_get", {"kye": key}, "unknown field `kye`")
        await self.fails(client, "kv_get", {"key": "/notes/none"}, "not-found")
        with self.assertRaisesRegex(MCPError, "is not offered"):
            await client.call_tool("query:kv.get.v1", {"key": key})

    async def test_picks_and_grants_hold_at_once_for_an_open_client(self) -> None:
        for connect in (over_stdio, over_http):
            name = connect.__name__.removeprefix("over_")
            file = token(name, "--grant", "sys/get|put", "--prefix", "/notes")
            async with connect(file) as client:
                althing("mcp", "pick", "kv_*", "--read-only")
                self.assertEqual(list(await tools(client)), ["kv_get"])
                with self.assertRaisesRegex(MCPError, "althing mcp pick"):
                    await client.call_tool("kv_put", {"key": "/notes/unpicked", "value": ""})

                althing("grant", name, "sys/list", "--prefix", "/notes")
                self.assertEqual(list(await tools(client)), ["kv_get", "kv_list"])

                if connect is over_stdio:
                    althing("token", "revoke", name)
                    await self.fails(client, "kv_list", {"prefix": "/notes"}, "is not valid")

    async def test_each_operation_is_a_tool_that_clients_take(self) -> None:
        althing("mcp", "pick", "*")
        operations = [one["name"] for one in althing("ops", "list")["operations"]]
        async with over_http(DATA / "callers/local.token") as client:
            offered = await tools(client)
            parts = (
                ":mcp.",
                ":download.",
                ":app.open.",
                ":app.sign_out.",
                ":hook.create.",
                ":password.",
            )
            withheld = [one for one in operations if any(part in one for part in parts)]
            self.assertEqual(len(offered), len(operations) - len(withheld))
            for name, tool in offered.items():
                self.assertRegex(name, r"^[a-z0-9_]{1,64}$")
                self.assertEqual(tool.input_schema["type"], "object", name)
                Draft202012Validator.check_schema(tool.input_schema)
                self.assertNotIn('"format": "uint', json.dumps(tool.input_schema))
            self.assertTrue(offered["http_request_read"].annotations.read_only_hint)
            for changing in ("http_request", "mail_parse"):
                self.assertIs(offered[changing].annotations.read_only_hint, False)
            # The client compares each answer with the tool's schema.
            for name in ("house_show", "realm_status", "vdfs_list_entries", "jobs_list"):
                self.assertFalse((await client.call_tool(name, {})).is_error, name)
