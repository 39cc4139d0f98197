"""Keeps one message, which visitors and webhooks can replace."""

import json

from althing.extension import Extension, optional
from althing.extension.web import BadRequest, Request, Response

#: Must be below the path that althing.toml asks for.
KEY = "/apps/pinboard/message"
TEXT_CHARS_MAX = 280


class Board(Extension):
    # Each request gets a fresh instance, so all state belongs in the realm.
    def on_request(self, request: Request) -> Response:
        match request.method, request.path:
            case "GET", "/message":
                return self.message()
            case "POST", "/pin":
                return self.pin(request)
        return Response.text("Not found", 404)

    def message(self) -> Response:
        with optional():
            if stored := self.client.query.kv_get({"key": KEY}).get("value"):
                return Response.json(json.loads(stored))
        return Response.json({"text": self.client.config.settings.get("placeholder")})

    def pin(self, request: Request) -> Response:
        text = request.form()["text"].strip()
        if not 1 <= len(text) <= TEXT_CHARS_MAX:
            raise BadRequest(f"The text must have 1 to {TEXT_CHARS_MAX} characters.")
        message = {"text": text, "by": request.visitor_name or request.hook}
        self.client.action.kv_put({"key": KEY, "value": json.dumps(message)})
        return Response.json(message)
