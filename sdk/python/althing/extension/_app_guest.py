"""The additional export of an extension with ``[http]``. Imported inside a component only."""

import random
from typing import Any

from wit_world.exports import requests

from althing._errors import printable
from althing.extension._calls import config_of
from althing.extension._client import Client
from althing.extension._guest import _answering, _Node
from althing.extension._life import Extension
from althing.extension._serve import serve
from althing.extension.web import Request, Response


def export(kind: type[Extension]) -> type:
    """The class ``Requests``. Called once, when the component is built."""

    class Requests:
        def on_request(self, config: str, request: Any) -> Any:
            # The image has one seed for all instances.
            random.seed()
            with _answering(Exception):
                client = Client(_Node(), config_of(config))
                return _to_record(serve(kind, client, _from_record(request)))

    return Requests


def _from_record(request: Any) -> Request:
    headers = [(header.name, header.value) for header in request.headers]
    return Request(request.method, request.target, headers, request.body)


def _to_record(response: Response) -> Any:
    headers = [
        requests.Header(printable(name), printable(value))
        for name in response.headers
        for value in response.headers.get_all(name)
    ]
    return requests.Response(response.status, headers, response.body)
