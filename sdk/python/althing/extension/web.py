"""Requests and responses for ``Extension.on_request``, in a project whose manifest has ``[http]``."""

import json
import string
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Self
from urllib.parse import parse_qsl, quote, unquote

__all__ = ["BadRequest", "Fields", "Headers", "Request", "Response"]

_Pairs = Mapping[str, str] | Iterable[tuple[str, str]]


class BadRequest(ValueError):
    """Unless the handler catches it, the sender gets status 400 and the message."""


class _MissingField(BadRequest, KeyError):
    """Lets a handler write ``form["name"]`` for a required field."""

    def __str__(self) -> str:
        return f"the request lacks the field {self.args[0]!r}"


class Fields(Mapping[str, str]):
    """Maps each name to its first value. A missing name is a ``KeyError`` and a ``BadRequest``."""

    def __init__(self, pairs: _Pairs = ()) -> None:
        self._values: dict[str, list[str]] = {}
        for name, value in pairs.items() if isinstance(pairs, Mapping) else pairs:
            self.add(name, value)

    def add(self, name: str, value: str) -> None:
        """Adds a value, and keeps the earlier ones of that name."""
        self._values.setdefault(self._key(name), []).append(value)

    def get_all(self, name: str) -> list[str]:
        """All values of ``name``, in the order sent."""
        return list(self._values.get(self._key(name), ()))

    def __getitem__(self, name: str) -> str:
        if values := self.get_all(name):
            return values[0]
        raise _MissingField(name)

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._values})"

    def _key(self, name: str) -> str:
        return name


class Headers(Fields):
    """Fields whose names are case-insensitive."""

    def _key(self, name: str) -> str:
        return name.lower()


class Request:
    """An HTTP request. Its methods raise ``BadRequest`` if the body is malformed."""

    def __init__(self, method: str, target: str, headers: _Pairs = (), body: bytes = b"") -> None:
        path, _, query = target.partition("?")
        self.method = method
        self.path = unquote(path)
        """Percent-decoded, without the query."""
        self.query = Fields(parse_qsl(query, keep_blank_values=True))
        self.headers = Headers(headers)
        self.body = body

    @property
    def visitor(self) -> str | None:
        """The id of the signed-in person, or ``None`` for a webhook."""
        name = self.headers.get("althing-visitor")
        return None if name is None else unquote(name)

    @property
    def visitor_name(self) -> str | None:
        """What the signed-in person is called. Show this, but decide by ``visitor``."""
        name = self.headers.get("althing-visitor-name")
        return self.visitor if name is None else unquote(name)

    @property
    def hook(self) -> str | None:
        """The label of the webhook, or ``None`` for a person."""
        label = self.headers.get("althing-hook")
        return None if label is None else unquote(label)

    def text(self) -> str:
        """Decodes the body as UTF-8, without a byte order mark."""
        try:
            return self.body.decode().removeprefix("\ufeff")
        except UnicodeDecodeError:
            raise BadRequest("the request body is not valid text; send UTF-8") from None

    def json(self) -> Any:
        """Parses the body as JSON."""
        text = self.text()
        try:
            return json.loads(text)
        except (ValueError, RecursionError) as error:
            raise BadRequest(f"the request body is not valid JSON: {error}") from None

    def form(self) -> Fields:
        """Parses the body as a URL-encoded form."""
        if self.headers.get("content-type", "").lower().startswith("multipart/"):
            raise BadRequest("multipart forms are not supported; send the form URL-encoded")
        try:
            return Fields(parse_qsl(self.text(), keep_blank_values=True, errors="strict"))
        except UnicodeDecodeError:
            raise BadRequest(
                "the form is not valid text; percent-encode its fields as UTF-8"
            ) from None


class Response:
    """An HTTP response. Add further headers with ``response.headers.add(name, value)``."""

    def __init__(self, body: bytes = b"", status: int = 200, headers: _Pairs = ()) -> None:
        if not isinstance(body, bytes):
            raise TypeError("a response body must be bytes; try Response.text or Response.json")
        if status not in range(200, 600):
            raise ValueError(f"a response cannot have the status {status!r}; use 200 to 599")
        self.status = int(status)
        self.headers = Headers(headers)
        self.body = body

    @classmethod
    def text(cls, text: str, status: int = 200) -> Self:
        """Plain text."""
        return cls(text.encode(), status, {"content-type": "text/plain; charset=utf-8"})

    @classmethod
    def html(cls, html: str, status: int = 200) -> Self:
        """A page. Pass any text that you insert through ``html.escape``."""
        return cls(html.encode(), status, {"content-type": "text/html; charset=utf-8"})

    @classmethod
    def json(cls, value: Any, status: int = 200) -> Self:
        """``value`` as JSON."""
        body = json.dumps(value, allow_nan=False).encode()
        return cls(body, status, {"content-type": "application/json"})

    @classmethod
    def file(cls, path: str) -> Self:
        """The stored file at ``path``, of any size. The node streams it, and serves ranges."""
        return cls(headers={"althing-file": quote(path)})

    @classmethod
    def redirect(cls, url: str, status: int = 303) -> Self:
        """With the default status, the browser follows with a GET."""
        return cls(b"", status, {"location": quote(url, safe=string.punctuation)})
