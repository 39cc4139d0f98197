"""The members that a client knows, and which of them it asks next."""

import re
import ssl
from collections.abc import Container, Sequence
from pathlib import Path
from threading import Lock
from time import monotonic
from urllib.parse import urlsplit
from weakref import ref

from .connection import Connection, Identity
from .errors import invalid
from .liveness import WatchedSocket
from .member import Member
from .tokens import contacts_in

MEMBERS_MAX = 64
#: Only the caller may choose plain HTTP.
MEMBER_URL = re.compile(
    r"https://(([\w-]{1,63}\.)*[\w-]{1,63}\.?|\[[0-9a-fA-F:.]+\])(:\d{1,5})?", re.ASCII
)


class Members:
    """The node at `url`, and the members that `token` leads to. Threads may share them."""

    def __init__(self, url: str | None, token: str, ca_file: str | None, timeout_s: float) -> None:
        if url is not None and not is_url(url):
            raise invalid(f"url {url!r}: is no address; write it like http://127.0.0.1:3000")
        contacts = contacts_in(token)
        named = usable(contacts.urls) if contacts else []
        if url is None and not named:
            raise invalid(
                "token: names no member, as when all nodes listen only on loopback; give the url of "
                "a node too, or copy the whole line that `althing token new` printed"
            )
        # A token that names no member may be one that only a single node accepts.
        self._realm = contacts.realm if contacts and named else None
        self._url = url and url.rstrip("/")
        self._headers = {"authorization": f"Bearer {token.strip()}"}
        self.timeout_s = timeout_s
        urls = [self._url, *named] if self._url else named
        self._tls = trust(ca_file) if any(map(is_encrypted, urls)) else None
        self._lock = Lock()
        self._known = {each: self._member(each) for each in urls}
        #: The member that served last, or else the first one.
        self.usual = self._known[urls[0]]

    def next(self, tried: Container[str]) -> Member | None:
        """The first member that has not failed, or else the one whose failure is the oldest."""
        left = [member for url, member in self._known.items() if url not in tried]
        return min(left, key=lambda member: member.failed_at, default=None)

    def connect(self, member: Member, silence_s: float | None, needs_identity: bool) -> Connection:
        """A connection to `member`, which may be silent for `silence_s` as long as it lives."""
        # Kept connections hold this function. With a cycle, they would outlive their client.
        members, url = ref(self), member.url

        def learn(identity: Identity) -> None:
            if alive := members():
                alive._learn(url, identity)

        silence_s = silence_s or self.timeout_s
        return member.take(silence_s, learn if self._realm else None, needs_identity)

    def served(self, member: Member) -> None:
        member.failed_at = 0.0
        self.usual = member

    def failed(self, member: Member) -> None:
        """Puts `member` last, under each of its addresses."""
        for other in self._known.values():
            if other.own_url == member.own_url:
                other.failed_at = monotonic()

    def _learn(self, teller: str, identity: Identity) -> None:
        """Takes over the list of a member that TLS has verified. Members that have left drop out."""
        listed = identity.get("members")
        if identity.get("realm") != self._realm or not isinstance(listed, list):
            return
        urls = usable([each.get("url") for each in listed if isinstance(each, dict)])
        if not urls:
            return
        urls += usable([identity.get("realm_url")])
        with self._lock:
            stay = {self._url, teller, *urls}
            known = {url: member for url, member in self._known.items() if url in stay}
            # Readers take no lock, so the dictionary is replaced and never changed.
            self._known = known | {url: self._member(url) for url in urls if url not in known}

    def _member(self, url: str) -> Member:
        tls = self._tls if is_encrypted(url) else None
        # The caller vouches for `url`, whatever the token says.
        return Member(url, tls, self._headers, None if url == self._url else self._realm)


def usable(urls: Sequence[object]) -> list[str]:
    well_formed = [url for url in urls if isinstance(url, str) and MEMBER_URL.fullmatch(url)]
    return [url for url in well_formed if is_url(url)][:MEMBERS_MAX]


def is_url(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False


def is_encrypted(url: str) -> bool:
    return urlsplit(url).scheme == "https"


def trust(ca_file: str | None) -> ssl.SSLContext:
    """Trusts the certificates in `ca_file` alone, or those that this machine trusts."""
    tls = ssl.create_default_context(cadata=Path(ca_file).read_text() if ca_file else None)
    tls.sslsocket_class = WatchedSocket
    return tls
