"""Objects, lists and conditions."""

import hashlib
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from house import Case

KEYS = sorted(["a", "a/", "a/b", "a//b", "é +%", "é +%/x", "/lead", "<&>?#", "z%2Fz"])


class Objects(Case):
    def test_odd_keys_stay_apart_in_every_list(self) -> None:
        bodies = {key: b"" if key.endswith("/") else key.encode() for key in KEYS}
        for key, body in bodies.items():
            self.put(key, body)
        self.assertEqual({key: self.get(key) for key in KEYS}, bodies)
        for version in "list_objects", "list_objects_v2":
            self.assertEqual(self.paged(version), KEYS)
            self.assertEqual(self.paged(version, Prefix="é +"), ["é +%", "é +%/x"])
            self.assertEqual(self.paged(version, Prefix="a/", Delimiter="/"), ["a/", "a//", "a/b"])
            top = ["/", "<&>?#", "a", "a/", "z%2Fz", "é +%", "é +%/"]
            self.assertEqual(self.paged(version, Delimiter="/"), top)
        self.assertEqual(self.paged("list_objects_v2", StartAfter="é +%"), ["é +%/x"])
        with self.refused("BucketNotEmpty"):
            self.s3.delete_bucket(Bucket=self.bucket)
        named = [{"Key": key} for key in [*KEYS, "missing", "a/../b"]]
        done = self.s3.delete_objects(Bucket=self.bucket, Delete={"Objects": named})
        self.assertEqual([error["Key"] for error in done["Errors"]], ["a/../b"])
        self.assertEqual((done["Deleted"], self.keys()), (named[:-1], []))

    def paged(self, version: str, **options: str) -> list[str]:
        pages = self.s3.get_paginator(version).paginate(Bucket=self.bucket, MaxKeys=1, **options)
        return list(pages.search("[Contents[].Key, CommonPrefixes[].Prefix][] | [?@]"))

    def test_headers_come_back_and_follow_a_copy(self) -> None:
        given: dict[str, Any] = {
            "ContentType": "text/x-a",
            "CacheControl": "no-cache",
            "ContentEncoding": "br",
            "Metadata": {"by": "me"},
        }
        etag = self.put("a", **given)["ETag"]
        self.assertEqual(etag, f'"{hashlib.md5(b"bytes").hexdigest()}"')
        self.s3.copy_object(**self.at("b"), CopySource=self.at("a"), CopySourceIfMatch=etag)
        head = self.s3.head_object(**self.at("b"))
        self.assertEqual({name: head[name] for name in given}, given)
        with self.refused("PreconditionFailed"):
            self.s3.copy_object(**self.at("c"), CopySource=self.at("a"), CopySourceIfNoneMatch=etag)

    def test_ranges(self) -> None:
        self.put("a", b"0123456789")
        for asked, given in ("2-4", b"234"), ("8-", b"89"), ("-3", b"789"), ("9-99", b"9"):
            self.assertEqual(self.get("a", Range=f"bytes={asked}"), given)
        with self.refused("InvalidRange"):
            self.get("a", Range="bytes=10-")

    def test_conditions(self) -> None:
        with self.refused("NoSuchKey"):
            self.put("a", IfMatch='"0"')
        old = self.put("a", b"old", IfNoneMatch="*")["ETag"]
        new = self.put("a", b"new", IfMatch=old)["ETag"]
        for function in self.s3.put_object, self.s3.get_object, self.s3.delete_object:
            with self.refused("PreconditionFailed"):
                function(**self.at("a"), IfMatch=old)
        with self.refused("304"):
            self.get("a", IfNoneMatch=new)
        with self.refused("304"):
            self.get("a", IfModifiedSince=self.s3.head_object(**self.at("a"))["LastModified"])
        self.assertEqual(self.get("a", IfNoneMatch=old), b"new")

    def test_one_of_many_conditional_writers_wins(self) -> None:
        with ThreadPoolExecutor(8) as pool:
            puts = [
                pool.submit(self.put, "a", bytes([n]) * 99_999, IfNoneMatch="*") for n in range(8)
            ]
        puts.pop(self.get("a")[0]).result()
        for put in puts:
            with self.refused("PreconditionFailed"):
                put.result()

    def test_missing_features_are_not_ignored(self) -> None:
        features: list[dict[str, Any]] = [
            {"ACL": "public-read"},
            {"ServerSideEncryption": "aws:kms"},
            {"StorageClass": "GLACIER"},
            {"ObjectLockLegalHoldStatus": "ON"},
            {"WriteOffsetBytes": 5},
            {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32},
        ]
        self.put("a", b"kept")
        for feature in features:
            with self.subTest(feature), self.refused("NotImplemented"):
                self.put("a", **feature)
        with self.refused("InvalidArgument"):
            self.s3.delete_object(**self.at("a"), VersionId="no such id")
        with self.refused("NotImplemented"):
            self.get("a", PartNumber=1)
        with self.refused("NotImplemented"):
            self.s3.put_bucket_policy(Bucket=self.bucket, Policy="{}")
        with self.refused("NotImplemented"):
            self.s3.delete_bucket_metadata_configuration(Bucket=self.bucket)
        self.assertEqual(self.get("a"), b"kept")

    def test_a_delete_is_bounded(self) -> None:
        for code, keys in (
            ("MalformedXML", ["a"] * 1001),
            ("MaxMessageLengthExceeded", ["a" * (4 << 20)]),
        ):
            with self.refused(code):
                self.s3.delete_objects(
                    Bucket=self.bucket, Delete={"Objects": [{"Key": key} for key in keys]}
                )
