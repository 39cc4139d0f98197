"""Buckets with policies."""

import gzip
import hashlib

from house import PHOTO, RESIZE, ZIPPED, Case, transform


class Transforms(Case):
    def test_get_head_and_list_agree_after_each_change_of_policy(self) -> None:
        self.put("a", b"write to ann@example.org")
        seen = set()
        for name in "uppercase", "gzip":
            self.node.policy(self.bucket, transform(name))
            [listed] = self.s3.list_objects_v2(Bucket=self.bucket)["Contents"]
            head, got = self.s3.head_object(**self.at("a")), self.s3.get_object(**self.at("a"))
            body = got["Body"].read()
            self.assertEqual({listed["Size"], head["ContentLength"]}, {len(body)})
            self.assertEqual(
                {told["ETag"] for told in (listed, head, got)},
                {f'"{hashlib.md5(body).hexdigest()}"'},
            )
            self.assertEqual(self.get("a", Range="bytes=-5"), body[-5:])
            seen.add(body)
        self.assertEqual(len(seen), 2)

    def test_raw_skips_both_chains_and_needs_its_grants(self) -> None:
        raw = f"{self.bucket}--raw"
        self.node.policy(self.bucket, *ZIPPED)
        self.put("a", b"text")
        self.assertEqual(gzip.decompress(self.get("a", Bucket=raw)), b"text")
        self.put("b", gzip.compress(b"restored"), Bucket=raw)
        self.assertEqual(self.get("b"), b"restored")
        writer = self.node.client(self.node.token(self.bucket, "--role", "writer"))
        for function in writer.get_object, writer.put_object:
            with self.refused("AccessDenied"):
                function(Bucket=raw, Key="a")

    def test_a_broken_photo_does_not_block_the_list(self) -> None:
        self.node.policy(self.bucket, RESIZE)
        self.put("broken.png", PHOTO[: len(PHOTO) // 2])
        self.assertEqual(self.keys(), ["broken.png"])
        with self.refused("TransformFailed"):
            self.get("broken.png")

    def test_a_copy_neither_loses_nor_reveals_the_original(self) -> None:
        self.node.policy(self.bucket, RESIZE)
        self.put("a.png", PHOTO)
        photo, elsewhere = self.at("a.png"), f"{self.bucket}-plain"
        writer = self.node.client(self.node.token(self.bucket, "--role", "writer"))
        for s3 in self.s3, writer:
            s3.copy_object(Bucket=elsewhere, Key="a.png", CopySource=photo)
            self.assertEqual(self.get("a.png", Bucket=elsewhere), self.get("a.png"))
        self.s3.copy_object(**photo, CopySource=photo, MetadataDirective="REPLACE")
        with self.refused("AccessDenied"):
            writer.copy_object(**photo, CopySource=photo, MetadataDirective="REPLACE")
        self.assertEqual(self.get("a.png", Bucket=f"{self.bucket}--raw"), PHOTO)
