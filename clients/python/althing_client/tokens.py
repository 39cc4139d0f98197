"""What a token says behind its secret: the realm, and where its members are."""

from base64 import b64decode
from collections.abc import Iterator
from typing import NamedTuple

#: They are not checked: that takes BLAKE3, which Python lacks. TLS decides who gets the token.
CHECKSUM_BYTES = 4
# The fields of the messages `AccessContacts` and `Contact`.
REALM, NODES = 1, 2
ADDRESS = 1
LENGTH_DELIMITED = 2


class Contacts(NamedTuple):
    realm: str
    """The realm's id, in hexadecimal."""
    urls: list[str]


def contacts_in(token: str) -> Contacts | None:
    """None if the token names no member, or is malformed. A node needs only the secret."""
    tail = token.strip().partition(".")[2]
    try:
        message = b64decode(tail + "=" * (-len(tail) % 4), "-_", validate=True)[:-CHECKSUM_BYTES]
        (realm,) = values(message, REALM)
        addresses = [each for node in values(message, NODES) for each in values(node, ADDRESS)]
        urls = [f"https://{address.decode()}" for address in addresses]
    except ValueError:
        return None
    return Contacts(realm.hex(), urls) if urls else None


def values(message: bytes, field: int) -> Iterator[bytes]:
    """The values of one field of a protobuf message in which every field has a length."""
    while message:
        tag, message = varint(message)
        size, message = varint(message)
        if tag & 7 != LENGTH_DELIMITED or size > len(message):
            raise ValueError("malformed field")
        if tag >> 3 == field:
            yield message[:size]
        message = message[size:]


def varint(data: bytes) -> tuple[int, bytes]:
    """The number at the start of `data`, and the rest. Three bytes hold any length in a token."""
    number = 0
    for at, byte in enumerate(data[:3]):
        number |= (byte & 0x7F) << (7 * at)
        if byte < 0x80:
            return number, data[at + 1 :]
    raise ValueError("malformed number")
