"""An app on componentize-py's own bindings. It has the routes that the tests ask of every toolchain."""

import json

from componentize_py_types import Err, Ok
from wit_world import exports
from wit_world.imports import atomics, wasi_config_store, wasi_keyvalue_store
from wit_world.imports.streams import StreamError_Closed
from wit_world.imports.types import Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam

# The most that WASI lets one blocking write take.
CHUNK_BYTES = 4096


class IncomingHandler(exports.IncomingHandler):
    def handle(self, request: IncomingRequest, response_out: ResponseOutparam) -> None:
        content = answer(request)
        response = OutgoingResponse(Fields())
        body = response.body()
        ResponseOutparam.set(response_out, Ok(response))
        with body.write() as stream:
            for start in range(0, len(content), CHUNK_BYTES):
                stream.blocking_write_and_flush(content[start : start + CHUNK_BYTES])
        OutgoingBody.finish(body, None)


def answer(request: IncomingRequest) -> bytes:
    match (request.path_with_query() or "/").split("/")[1:]:
        case ["echo"]:
            return read_body(request)
        case ["count", key]:
            return str(atomics.increment(wasi_keyvalue_store.open(""), key, 1)).encode()
        case ["config"]:
            return json.dumps(dict(wasi_config_store.get_all())).encode()
        case ["seen"]:
            return json.dumps({name: [value.decode()] for name, value in request.headers().entries()}).encode()
        case _:
            return b"<h1>Hello from Python</h1>"


def read_body(request: IncomingRequest) -> bytes:
    content = bytearray()
    with request.consume() as body, body.stream() as stream:
        while True:
            try:
                content += stream.blocking_read(CHUNK_BYTES)
            except Err as error:
                if isinstance(error.value, StreamError_Closed):
                    return bytes(content)
                raise
