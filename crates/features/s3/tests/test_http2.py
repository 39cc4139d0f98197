"""Answers over HTTP/2, where a body too many is an error of the protocol."""

import json
from datetime import UTC
from email.utils import format_datetime

from house import Case, folder, run


class Http2(Case):
    def curl(self, url: str, *args: str) -> tuple[int, bytes, dict[str, list[str]]]:
        body = folder() / "body"
        body.touch()
        options = ["--silent", "--show-error", "--http2-prior-knowledge", "--output", str(body)]
        told = "%{http_version} %{http_code} %{header_json}"
        said = run("curl", *options, "--write-out", told, *args, url).stdout
        version, status, headers = said.split(" ", 2)
        self.assertEqual(version, "2")
        return int(status), body.read_bytes(), json.loads(headers)

    def test_not_modified_has_no_body_by_any_condition_and_method(self) -> None:
        etag = self.put("a")["ETag"]
        time = format_datetime(self.head("a")["LastModified"].astimezone(UTC), usegmt=True)
        for condition in f"If-None-Match: {etag}", "If-None-Match: *", f"If-Modified-Since: {time}":
            with self.subTest(condition):
                status, body, headers = self.curl(self.link("get_object", "a"), "-H", condition)
                self.assertEqual((status, body, headers["etag"]), (304, b"", [etag]))
                self.assertEqual(headers.get("content-length", ["5"]), ["5"])
                head = self.curl(self.link("head_object", "a"), "--head", "-H", condition)
                self.assertEqual(head[0], 304)

    def test_a_refused_head_has_no_body(self) -> None:
        self.put("a")
        for status, url, args in (
            (404, self.link("head_object", "missing"), []),
            (412, self.link("head_object", "a"), ["-H", 'If-Match: "0"']),
            (403, f"{self.node.endpoint}/{self.bucket}/a", []),
        ):
            with self.subTest(status):
                self.assertEqual(self.curl(url, "--head", *args)[0], status)

    def test_put_range_and_delete(self) -> None:
        self.assertEqual(self.curl(self.link("put_object", "a"), "-XPUT", "-d", "0123")[0], 200)
        self.assertEqual(self.curl(self.link("get_object", "a"), "-r", "1-2")[:2], (206, b"12"))
        self.assertEqual(self.curl(self.link("delete_object", "a"), "-XDELETE")[:2], (204, b""))
        self.assertEqual(self.keys(), [])
