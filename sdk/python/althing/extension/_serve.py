"""Runs ``on_request``, in a component and in the mock alike."""

from althing._errors import printable
from althing._hooks import finished
from althing.extension._client import Client
from althing.extension._life import Extension
from althing.extension.web import BadRequest, Request, Response


def serve(kind: type[Extension], client: Client, request: Request) -> Response:
    """Answers ``request`` with a fresh instance, whose ``init`` does not run."""
    handler = kind(client).on_request
    try:
        response = finished(handler, handler(request))
    except BadRequest as error:
        return Response.text(printable(error), 400)
    if response is None:
        return Response.text("Not found", 404)
    if isinstance(response, Response):
        return response
    raise TypeError(f"on_request returned a {type(response).__name__}; return a Response or None")
