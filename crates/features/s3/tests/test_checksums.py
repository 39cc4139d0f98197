"""The checksums that a client sent are given back."""

import base64
import hashlib

from house import ONCE, Case, crc32, transform


class Checksums(Case):
    def test_each_algorithm_comes_back_if_the_client_asks(self) -> None:
        for name, value in {
            "ChecksumCRC32": "y/Q5Jg==",
            "ChecksumCRC32C": "4waSgw==",
            "ChecksumCRC64NVME": "rosUhgp5mIg=",
            "ChecksumSHA1": "98O8HYCOBHMq32eZZczDTKeuNEE=",
            "ChecksumSHA256": "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
        }.items():
            with self.subTest(name):
                self.assertEqual(self.put("a", b"123456789", **{name: value})[name], value)
                head = self.head("a", ChecksumMode="ENABLED")
                self.assertEqual((head[name], head["ChecksumType"]), (value, "FULL_OBJECT"))
                self.assertNotIn(name, self.head("a"))
                self.assertEqual(head["Metadata"], {})

    def test_a_checksum_from_a_trailer_follows_a_copy(self) -> None:
        self.s3 = self.node.client(endpoint_url=self.node.secure, verify=self.node.authority)
        self.put("a", ChecksumAlgorithm="SHA256")
        self.s3.copy_object(**self.at("b"), CopySource=self.at("a"))
        expected = base64.b64encode(hashlib.sha256(b"bytes").digest()).decode()
        for key in "ab":
            self.assertEqual(self.s3.get_object(**self.at(key))["ChecksumSHA256"], expected)

    def test_parts_have_a_checksum_of_checksums(self) -> None:
        done = self.s3.complete_multipart_upload(
            **self.one_part("a", b"part", ChecksumAlgorithm="CRC32")
        )
        expected = crc32(base64.b64decode(crc32(b"part"))) + "-1"
        for told in done, self.head("a", ChecksumMode="ENABLED"):
            self.assertEqual((told["ChecksumCRC32"], told["ChecksumType"]), (expected, "COMPOSITE"))

    def test_the_attributes_of_an_object_have_its_checksum(self) -> None:
        etag = self.put("a")["ETag"].strip('"')
        told = self.s3.get_object_attributes(
            **self.at("a"), ObjectAttributes=["ETag", "Checksum", "ObjectSize"]
        )
        found = told["ETag"].strip('"'), told["Checksum"]["ChecksumCRC32"], told["ObjectSize"]
        self.assertEqual(found, (etag, crc32(b"bytes"), 5))

    def test_no_checksum_describes_other_bytes_than_the_answer_has(self) -> None:
        # boto3 verifies each checksum that it gets.
        self.s3 = self.node.client(config=ONCE)
        self.put("a", b"text")
        self.assertEqual(self.get("a", Range="bytes=1-2"), b"ex")
        self.assertEqual(self.request("PUT", "/a", b"other").outcome, "200")
        self.assertEqual(self.get("a"), b"other")
        self.put("a", b"text")
        self.node.policy(self.bucket, transform("uppercase"))
        self.assertEqual(self.get("a"), b"TEXT")
        self.s3.copy_object(Bucket=f"{self.bucket}-to", Key="a", CopySource=self.at("a"))
        self.assertEqual(self.get("a", Bucket=f"{self.bucket}-to"), b"TEXT")
        self.node.policy(self.bucket, transform("uppercase", trigger="on-write"))
        self.put("b", b"text")
        self.assertEqual(self.get("b"), b"TEXT")
