"""Uploads in parts."""

import base64
import hashlib
import zlib
from typing import Any

from house import ONCE, Case


def crc(data: bytes) -> bytes:
    return zlib.crc32(data).to_bytes(4, "big")


class Multipart(Case):
    def begin(self, key: str) -> dict[str, str]:
        return self.at(key) | {
            "UploadId": self.s3.create_multipart_upload(**self.at(key))["UploadId"]
        }

    def part(self, upload: dict[str, str], number: int, body: bytes) -> dict[str, Any]:
        return {
            "PartNumber": number,
            "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=body)["ETag"],
        }

    def complete(self, upload: dict[str, str], *parts: dict[str, Any], **options: str) -> Any:
        return self.s3.complete_multipart_upload(
            **upload, MultipartUpload={"Parts": parts}, **options
        )

    def test_parts_come_in_any_order_and_outlast_a_collection(self) -> None:
        upload = self.begin("a")
        last, stale, first = (
            self.part(upload, *part) for part in [(7, b"z"), (1, b"x"), (1, b"y")]
        )
        self.node.althing("file", "gc")
        pages = self.s3.get_paginator("list_parts").paginate(**upload, MaxParts=1)
        self.assertEqual((list(pages.search("Parts[].PartNumber")), self.keys()), ([1, 7], []))
        with self.refused("InvalidArgument"):
            self.part(upload, 10_001, b"x")
        with self.refused("InvalidPart"):
            self.complete(upload, stale, last)
        with self.refused("InvalidPartOrder"):
            self.complete(upload, last, first)
        md5 = hashlib.md5(hashlib.md5(b"y").digest() + hashlib.md5(b"z").digest()).hexdigest()
        self.assertEqual(self.complete(upload, first, last)["ETag"], f'"{md5}-2"')
        self.assertEqual(self.get("a", IfMatch=f'"{md5}-2"'), b"yz")

    def test_the_checksum_of_the_object_is_checked(self) -> None:
        self.s3 = self.node.client(config=ONCE)
        for checksum, suffix in (crc(b"xy"), ""), (crc(crc(b"x") + crc(b"y")), "-2"):
            upload = self.begin("a")
            parts = self.part(upload, 1, b"x"), self.part(upload, 2, b"y")
            with self.refused("BadDigest"):
                self.complete(upload, *parts, ChecksumCRC32="AAAAAA==" + suffix)
            self.complete(
                upload, *parts, ChecksumCRC32=base64.b64encode(checksum).decode() + suffix
            )

    def test_only_its_token_lists_and_aborts_an_upload(self) -> None:
        uploads = [self.begin(key) for key in ("a", "a", "b/c", "b/d", "e")]
        paginator = self.s3.get_paginator("list_multipart_uploads")
        pages = paginator.paginate(Bucket=self.bucket, Delimiter="/", MaxUploads=1)
        names = pages.search("Uploads[].Key || CommonPrefixes[].Prefix")
        self.assertEqual(list(names), ["a", "a", "b/", "e"])
        other = self.node.client(self.node.token(self.bucket, "--role", "writer"))
        self.assertNotIn("Uploads", other.list_multipart_uploads(Bucket=self.bucket))
        with self.refused("NoSuchUpload"):
            other.abort_multipart_upload(**uploads[0])
        self.s3.abort_multipart_upload(**uploads[0])
        with self.refused("NoSuchUpload"):
            self.part(uploads[0], 1, b"x")

    def test_a_repeated_completion_gets_the_same_answer_and_writes_nothing(self) -> None:
        for key, conditions in ("a", {}), ("b", {"IfNoneMatch": "*"}):
            upload = self.one_part(key, b"parts") | conditions
            etag = self.s3.complete_multipart_upload(**upload)["ETag"]
            self.assertEqual(self.s3.complete_multipart_upload(**upload)["ETag"], etag)
            self.put(key, b"later")
            self.assertEqual(self.s3.complete_multipart_upload(**upload)["ETag"], etag)
            self.assertEqual(self.get(key), b"later")
        self.assertNotIn("Uploads", self.s3.list_multipart_uploads(Bucket=self.bucket))

    def test_only_the_same_completion_may_be_repeated(self) -> None:
        done, aborted = self.begin("a"), self.begin("b")
        parts = self.part(done, 1, b"x"), self.part(done, 2, b"y")
        self.complete(done, *parts)
        with self.refused("NoSuchUpload", "InvalidPart"):
            self.complete(done, parts[0])
        with self.refused("NoSuchUpload"):
            self.part(done, 3, b"z")
        part = self.part(aborted, 1, b"x")
        self.s3.abort_multipart_upload(**aborted)
        with self.refused("NoSuchUpload"):
            self.complete(aborted, part)
        self.s3 = self.client_as("writer")
        with self.refused("NoSuchUpload"):
            self.complete(done, *parts)
        self.assertEqual((self.keys(), self.get("a")), (["a"], b"xy"))
