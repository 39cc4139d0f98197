"""Each feature holds in each way of writing an object, or is refused there."""

from typing import Any, NamedTuple

from botocore.exceptions import ClientError

from house import GREETINGS, ONCE, Answer, Case, crc32, fetch

BODY = b"the bytes"
NAME = 'attachment; filename="Grüße.pdf"'
TAG_SET = "<Tagging><TagSet><Tag><Key>kind</Key><Value>bill</Value></Tag></TagSet></Tagging>"


class Feature(NamedTuple):
    """As boto3 names it, and as headers. The fields of a form are mostly named like the headers."""

    options: dict[str, Any]
    headers: dict[str, str]
    fields: dict[str, str] | None = None


PLAIN = Feature({}, {})
AES256 = Feature({"ServerSideEncryption": "AES256"}, {"x-amz-server-side-encryption": "AES256"})


def checked(answer: Answer) -> dict[str, str]:
    if answer.status >= 300:
        raise ClientError({"Error": {"Code": answer.outcome, "Message": answer.body}}, "write")
    return {name.lower(): value for name, value in answer.headers.items()}


class Put(Case):
    def setUp(self) -> None:
        super().setUp()
        self.s3 = self.node.client(config=ONCE)

    def send(self, feature: Feature) -> Any:
        return self.put("a", BODY, **feature.options)

    def write(self, feature: Feature) -> dict[str, str]:
        """Writes the object `a`, and gives the headers of the answer."""
        return dict(self.send(feature)["ResponseMetadata"]["HTTPHeaders"])

    def test_headers_and_metadata_are_kept(self) -> None:
        options = {"ContentType": "text/x-a", "CacheControl": "no-cache", "Metadata": {"by": "me"}}
        headers = {"Content-Type": "text/x-a", "Cache-Control": "no-cache", "x-amz-meta-by": "me"}
        self.write(Feature(options, headers))
        head = self.head("a")
        self.assertEqual(({name: head[name] for name in options}, self.get("a")), (options, BODY))

    def test_a_file_name_outside_ascii_is_kept(self) -> None:
        self.write(Feature({"ContentDisposition": NAME}, {"Content-Disposition": NAME}))
        self.assertRegex(self.head("a")["ContentDisposition"], GREETINGS)

    def test_tags_are_kept(self) -> None:
        self.write(
            Feature({"Tagging": "kind=bill"}, {"x-amz-tagging": "kind=bill"}, {"tagging": TAG_SET})
        )
        self.assertEqual((self.tags("a"), self.head("a")["Metadata"]), ({"kind": "bill"}, {}))

    def test_a_checksum_is_kept(self) -> None:
        self.write(self.checksum())
        self.assertEqual(self.head("a", ChecksumMode="ENABLED")["ChecksumCRC32"], crc32(BODY))

    def checksum(self) -> Feature:
        return Feature({"ChecksumCRC32": crc32(BODY)}, {"x-amz-checksum-crc32": crc32(BODY)})

    def test_encryption_is_confirmed(self) -> None:
        self.assertEqual(self.write(AES256)["x-amz-server-side-encryption"], "AES256")
        self.assertEqual(self.head("a")["ServerSideEncryption"], "AES256")

    def test_encryption_is_never_confirmed_for_bytes_in_the_clear(self) -> None:
        self.node.policy(self.bucket, encryption="none")
        with self.refused("InvalidRequest"):
            self.write(AES256)
        self.assertNotIn("a", self.keys())
        self.assertNotIn("x-amz-server-side-encryption", self.write(PLAIN))
        self.node.policy(self.bucket)
        self.assertNotIn("ServerSideEncryption", self.head("a"))

    def test_each_write_is_a_version(self) -> None:
        self.versioning("Enabled")
        old = self.put("a", b"old")["VersionId"]
        new = self.write(PLAIN)["x-amz-version-id"]
        self.assertEqual([self.get("a", VersionId=it) for it in (old, new)], [b"old", BODY])

    def test_a_missing_protection_is_refused(self) -> None:
        for feature in (
            Feature({"ACL": "public-read"}, {"x-amz-acl": "public-read"}, {"acl": "public-read"}),
            Feature(
                {"ServerSideEncryption": "aws:kms"}, {"x-amz-server-side-encryption": "aws:kms"}
            ),
            Feature({"ObjectLockLegalHoldStatus": "ON"}, {"x-amz-object-lock-legal-hold": "ON"}),
        ):
            with self.subTest(feature), self.refused("NotImplemented"):
                self.write(feature)
        self.assertNotIn("a", self.keys())


class Parts(Put):
    def send(self, feature: Feature) -> Any:
        return self.s3.complete_multipart_upload(**self.one_part("a", BODY, **feature.options))

    def checksum(self) -> Feature:
        return Feature({"ChecksumAlgorithm": "CRC32", "ChecksumType": "FULL_OBJECT"}, {})


class Copy(Put):
    def send(self, feature: Feature) -> Any:
        self.put("source", BODY)
        options = {"MetadataDirective": "REPLACE", "TaggingDirective": "REPLACE"} | feature.options
        return self.s3.copy_object(**self.at("a"), CopySource=self.at("source"), **options)

    def checksum(self) -> Feature:
        return Feature({"ChecksumAlgorithm": "CRC32"}, {})


class Form(Put):
    def write(self, feature: Feature) -> dict[str, str]:
        return checked(self.form("a", feature.fields or feature.headers).post(BODY))


class Link(Put):
    def write(self, feature: Feature) -> dict[str, str]:
        # http.client writes a header in Latin-1.
        headers = {name: it.encode().decode("latin-1") for name, it in feature.headers.items()}
        return checked(fetch("PUT", self.link("put_object", "a", **feature.options), BODY, headers))


class Reads(Case):
    def test_a_link_names_a_file_outside_ascii(self) -> None:
        self.put("a")
        answer = fetch("GET", self.link("get_object", "a", ResponseContentDisposition=NAME))
        self.assertEqual(answer.body, b"bytes")
        self.assertRegex(answer.headers["content-disposition"], GREETINGS)

    def test_expires_need_not_be_a_date(self) -> None:
        self.assertEqual(self.request("PUT", "/a", b"x", {"Expires": "0"}).outcome, "200")
        self.assertEqual(self.request("GET", "/a").headers["expires"], "0")

    def test_a_page_from_a_bucket_runs_no_script(self) -> None:
        self.put("a.html", b"<script></script>", ContentType="text/html")
        headers = fetch("GET", self.link("get_object", "a.html")).headers
        self.assertEqual(headers["content-security-policy"], "sandbox")
        self.assertEqual(headers["x-content-type-options"], "nosniff")
