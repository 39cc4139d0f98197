"""The SDK for JavaScript. With a name as its endpoint, it uses host style."""

import json
from typing import Any

from house import TESTS, Case, crc32, fetch, run


class JavaScript(Case):
    def sdk(self, step: str, host: str, *args: str) -> str:
        env = self.node.operator.env() | {"AWS_ENDPOINT_URL": self.node.named(host)}
        return run("node", TESTS / "sdk.js", step, self.bucket, *args, **env).stdout

    def links(self, *commands: tuple[str, dict[str, Any]]) -> list[str]:
        return self.sdk("links", "127.0.0.1", json.dumps(commands)).split()

    def check_objects(self, step: str, host: str) -> None:
        self.sdk(step, host)
        self.assertEqual(self.keys(), ["docs/é +%", "parts"])

    def test_host_style_over_http_1(self) -> None:
        self.check_objects("http1", "localhost")

    def test_host_style_over_http_2(self) -> None:
        self.check_objects("http2", "localhost")

    def test_path_style_over_http_1(self) -> None:
        self.check_objects("http1", "127.0.0.1")

    def test_path_style_over_http_2(self) -> None:
        self.check_objects("http2", "127.0.0.1")

    def test_the_checksum_of_no_bytes_in_a_link_is_no_claim(self) -> None:
        upload = self.one_part("b", b"first")["UploadId"]
        put, part, get = self.links(
            ("PutObject", {"Key": "a"}),
            ("UploadPart", {"Key": "b", "UploadId": upload, "PartNumber": 2}),
            ("GetObject", {"Key": "a"}),
        )
        for link in put, part:
            self.assertIn("x-amz-checksum-crc32=AAAAAA", link)
            self.assertEqual(fetch("PUT", link, b"note").outcome, "200")
        self.assertEqual((fetch("GET", get).body, self.get("a")), (b"note", b"note"))

    def test_any_other_checksum_in_a_link_is_verified(self) -> None:
        [link] = self.links(("PutObject", {"Key": "a", "ChecksumCRC32": crc32(b"note")}))
        self.assertEqual((fetch("PUT", link, b"else").outcome, self.keys()), ("BadDigest", []))
        self.assertEqual(fetch("PUT", link, b"note").outcome, "200")

    def test_headers_work_in_a_link_as_they_do_in_the_request(self) -> None:
        put, copy, public, locked = self.links(
            ("PutObject", {"Key": "a", "Metadata": {"by": "me"}, "Tagging": "kind=bill"}),
            ("CopyObject", {"Key": "b", "CopySource": f"{self.bucket}/a"}),
            ("PutObject", {"Key": "c", "ACL": "public-read"}),
            ("PutObject", {"Key": "d", "ObjectLockLegalHoldStatus": "ON"}),
        )
        self.assertEqual(fetch("PUT", put, b"note").outcome, "200")
        self.assertEqual(fetch("PUT", copy).outcome, "200")
        for key in "ab":
            found = self.get(key), self.head(key)["Metadata"], self.tags(key)
            self.assertEqual(found, (b"note", {"by": "me"}, {"kind": "bill"}))
        for link in public, locked:
            self.assertEqual(fetch("PUT", link, b"note").outcome, "NotImplemented")
        self.assertEqual(self.keys(), ["a", "b"])
