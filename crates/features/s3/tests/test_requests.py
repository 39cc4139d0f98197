"""Signatures, credentials, and bodies that are not as the client says."""

import configparser
import socket
from datetime import UTC, datetime, timedelta
from unittest import mock
from urllib.parse import urlsplit

import botocore.auth
import botocore.credentials
from botocore.awsrequest import AWSRequest
from botocore.config import Config

from house import ONCE, Case, Credentials, Form, fetch, folder


def send(
    method: str, url: str, body: bytes | None = None, headers: dict[str, str] | None = None
) -> bytes:
    return fetch(method, url, body, headers).body


class Signatures(Case):
    def test_only_a_valid_token_gets_in(self) -> None:
        self.assertIn(b"AccessDenied", send("GET", f"{self.node.endpoint}/{self.bucket}"))
        form = {"content-type": "multipart/form-data; boundary=x"}
        self.assertIn(
            b"MalformedPOST", send("POST", f"{self.node.endpoint}/{self.bucket}", b"", form)
        )
        unsigned = Form(f"{self.node.endpoint}/{self.bucket}", {"key": "a"})
        self.assertEqual(unsigned.post(b"bytes").outcome, "AccessDenied")
        token = self.node.token(self.bucket, "--role", "reader", "--prefix", f"/{self.bucket}")
        with self.refused("SignatureDoesNotMatch"):
            self.node.client(token._replace(secret="wrong")).list_buckets()
        self.put("a", Bucket="other")
        self.s3 = self.node.client(token)
        self.assertEqual(
            [bucket["Name"] for bucket in self.s3.list_buckets()["Buckets"]], [self.bucket]
        )
        with self.refused("AccessDenied"):
            self.put("a")
        with self.refused("AccessDenied"):
            self.get("a", Bucket="other")
        self.node.althing("token", "revoke", self.bucket)
        with self.refused("InvalidAccessKeyId"):
            self.keys()
        with self.assertRaisesRegex(AssertionError, "not-found"):
            self.node.althing("kv", "get", f"/.althing/secrets/{token.access}")

    def test_a_failure_leaves_no_token(self) -> None:
        file, args = folder() / "credentials", [self.bucket, "--role", "reader", "--out"]
        with self.assertRaisesRegex(AssertionError, "No such file|not-found"):
            self.node.token(*args, str(file / "below"))
        self.assertIsNone(self.node.token(*args, str(file)).secret)
        written = configparser.ConfigParser()
        written.read(file)
        self.node.client(Credentials(*written["default"].values())).list_buckets()

    def test_a_clock_20_minutes_off(self) -> None:
        self.s3 = self.node.client(config=ONCE)
        for minutes in -20, 20:
            now = datetime.now(UTC) + timedelta(minutes=minutes)
            with (
                mock.patch("botocore.auth.get_current_datetime", return_value=now),
                self.refused("RequestTimeTooSkewed"),
            ):
                self.keys()

    def test_a_presigned_url_does_one_thing_for_a_while(self) -> None:
        self.put("private")
        for key, config in ("é +%", None), ("é +% 4", Config(signature_version="s3v4")):
            sign = self.node.client(config=config).generate_presigned_url
            put, get = sign("put_object", self.at(key)), sign("get_object", self.at(key))
            self.assertEqual(send("PUT", put, b"sent"), b"")
            self.assertIn(
                b"<Error>", send("PUT", put, b"", {"x-amz-copy-source": f"{self.bucket}/private"})
            )
            self.assertIn(b"SignatureDoesNotMatch", send("DELETE", get))
            self.assertEqual(send("GET", get), b"sent")
        old = self.s3.generate_presigned_url("get_object", self.at("private"), ExpiresIn=-5)
        self.assertIn(b"expired", send("GET", old))


class Bodies(Case):
    def signed(self, body: bytes, headers: dict[str, str]) -> bytes:
        request = AWSRequest("PUT", f"{self.node.endpoint}/{self.bucket}/a", headers)
        credentials = botocore.credentials.Credentials(*self.node.operator)
        botocore.auth.SigV4Auth(credentials, "s3", "us-east-1").add_auth(request)
        return send("PUT", request.url, body, dict(request.headers))

    def chunked(self, body: bytes, length: int) -> bytes:
        return self.signed(
            body,
            {
                "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
                "x-amz-decoded-content-length": str(length),
                "x-amz-trailer": "x-amz-checksum-crc32",
            },
        )

    def test_checksums_in_headers(self) -> None:
        self.s3 = self.node.client(config=ONCE)
        # The check values of the algorithms, for the nine digits.
        for name, value in {
            "ContentMD5": "JfnnlDI7RTiF9RgfG2JNCw==",
            "ChecksumCRC32": "y/Q5Jg==",
            "ChecksumCRC32C": "4waSgw==",
            "ChecksumCRC64NVME": "rosUhgp5mIg=",
            "ChecksumSHA1": "98O8HYCOBHMq32eZZczDTKeuNEE=",
            "ChecksumSHA256": "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
        }.items():
            self.put("a", b"123456789", **{name: value})
            with self.refused("BadDigest"):
                self.put("a", b"123456780", **{name: value})
        answer = self.signed(b"other", {"x-amz-content-sha256": "0" * 64})
        self.assertIn(b"does not match what was signed", answer)
        self.assertEqual(self.get("a"), b"123456789")

    def test_chunks_and_trailers(self) -> None:
        end = b"0\r\nx-amz-checksum-crc32:y/Q5Jg==\r\n\r\n"
        self.assertIn(b"BadDigest", self.chunked(b"9\r\n123456780\r\n" + end, 9))
        self.assertIn(b"BadDigest", self.chunked(b"9\r\n123456789\r\n0\r\n\r\n", 9))
        self.assertIn(b"IncompleteBody", self.chunked(b"4\r\n1234\r\n", 9))
        # An unsigned chunk is streamed, so it may be of any size. But the body needs its end.
        huge = (32 << 20) + (64 << 10)
        self.assertIn(b"Incomplete", self.chunked(b"%x\r\n" % huge + bytes(huge), huge))
        self.assertEqual(self.keys(), [])
        self.assertEqual(self.chunked(b"9\r\n123456789\r\n" + end, 9), b"")
        self.assertEqual(self.get("a"), b"123456789")

    def test_a_cut_connection_stores_nothing(self) -> None:
        url = urlsplit(self.s3.generate_presigned_url("put_object", self.at("a")))
        head = f"PUT {url.path}?{url.query} HTTP/1.1\r\nhost: {url.netloc}\r\ncontent-length: 9"
        with socket.create_connection((url.hostname, url.port), timeout=60) as connection:
            connection.sendall(f"{head}\r\nexpect: 100-continue\r\n\r\n".encode())
            self.assertIn(b"100 Continue", connection.recv(1024))
            connection.sendall(b"1234")
            connection.shutdown(socket.SHUT_WR)
            self.assertNotIn(b"200 OK", connection.recv(1024))
        self.assertEqual(self.keys(), [])


class Meanings(Case):
    """No request does something else than it says."""

    def test_half_a_function_leaves_the_object_alone(self) -> None:
        self.put("a", b"whole")
        self.put("b", b"other")
        upload = self.one_part("a", b"part")["UploadId"]
        for headers in {}, {"x-amz-copy-source": f"{self.bucket}/b"}:
            for query in "partNumber=1", f"uploadId={upload}", "partNumber=1&uploadId=":
                with self.subTest(query, headers=headers):
                    answer = self.request("PUT", f"/a?{query}", b"", headers)
                    self.assertIn(answer.status, (400, 404) if "&" in query else (400,))
                    self.assertEqual(self.get("a"), b"whole")

    def test_a_misspelled_or_misplaced_parameter_leaves_the_object_alone(self) -> None:
        self.put("a", b"whole")
        upload = self.one_part("a", b"part")["UploadId"]
        queries = [f"partnumber=1&uploadid={upload}", f"UploadId={upload}", "partNumber=1"]
        queries += ["Tagging=", "VersionId=1", "uploads=", "acl=", "cors=", "future="]
        for method in "PUT", "DELETE":
            for query in queries:
                with self.subTest(query, method=method):
                    self.assertIn(self.request(method, f"/a?{query}").status, (400, 405, 501))
                    self.assertEqual(self.get("a"), b"whole")

    def test_an_unknown_header_does_not_break_a_read(self) -> None:
        self.put("a")
        answer = self.request("GET", "/a", headers={"x-amz-future-telemetry": "1"})
        self.assertEqual((answer.status, answer.body), (200, b"bytes"))

    def test_a_header_that_asks_for_a_protection_is_never_ignored(self) -> None:
        for name in (
            "x-amz-server-side-encryption-future",
            "x-amz-object-lock-future",
            "x-amz-grant-read",
            "x-amz-checksum-future",
        ):
            with self.subTest(name):
                self.assertEqual(self.request("PUT", "/a", b"x", {name: "1"}).status, 501)
        self.assertEqual(self.keys(), [])
