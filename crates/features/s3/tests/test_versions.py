"""Old versions and delete markers."""

from typing import Any

import boto3

import test_clients
from house import NEWEST, Case, fetch, transform


class Versions(Case):
    def listed(self, **options: Any) -> list[tuple[str, str, bool]]:
        """Key, id and whether it is the latest. Pages of one entry keep the order of the list."""
        paginator = self.s3.get_paginator("list_object_versions")
        pages = paginator.paginate(Bucket=self.bucket, MaxKeys=1, **options)
        found = pages.search("[Versions, DeleteMarkers][] | [?@]")
        return [(it["Key"], it["VersionId"], it["IsLatest"]) for it in found]

    def delete(self, key: str, **options: str) -> Any:
        return self.s3.delete_object(**self.at(key), **options)

    def test_without_versioning_each_object_is_the_version_null(self) -> None:
        self.assertNotIn("Status", self.s3.get_bucket_versioning(Bucket=self.bucket))
        for key, body in ("a", b"old"), ("a", b"new"), ("b", b"b"), ("c", b"c"):
            self.assertNotIn("VersionId", self.put(key, body))
        self.delete("c")
        self.assertEqual(self.listed(), [("a", "null", True), ("b", "null", True)])
        self.assertEqual(self.get("a", VersionId="null"), b"new")
        self.delete("a", VersionId="null")
        self.assertEqual(self.listed(), [("b", "null", True)])

    def test_each_put_has_an_id_even_with_the_same_bytes(self) -> None:
        self.put("a", b"before")
        self.versioning("Enabled")
        self.assertEqual(self.s3.get_bucket_versioning(Bucket=self.bucket)["Status"], "Enabled")
        one, two = (self.put("a", Metadata={"n": n})["VersionId"] for n in "12")
        self.assertEqual(self.listed(), [("a", two, True), ("a", one, False), ("a", "null", False)])
        self.assertEqual(self.head("a")["VersionId"], two)
        self.assertEqual(self.head("a", VersionId=one)["Metadata"], {"n": "1"})
        self.assertEqual(self.get("a", VersionId="null", Range="bytes=0-2"), b"bef")
        self.assertEqual(
            fetch("GET", self.link("get_object", "a", VersionId="null")).body, b"before"
        )

    def test_a_delete_leaves_a_marker_and_its_removal_brings_the_object_back(self) -> None:
        self.versioning("Enabled")
        version, deleted = self.put("a")["VersionId"], self.delete("a")
        marker = deleted["VersionId"]
        self.assertEqual((deleted["DeleteMarker"], self.keys()), (True, []))
        self.assertEqual(self.listed(), [("a", marker, True), ("a", version, False)])
        for rest, status in ("/a", 404), (f"/a?versionId={marker}", 405):
            answer = self.request("GET", rest)
            self.assertEqual(
                (answer.status, answer.headers["x-amz-delete-marker"]), (status, "true")
            )
        with self.refused("BucketNotEmpty"):
            self.s3.delete_bucket(Bucket=self.bucket)
        self.assertTrue(self.delete("a", VersionId=marker)["DeleteMarker"])
        self.assertEqual((self.get("a"), self.listed()), (b"bytes", [("a", version, True)]))

    def test_a_delete_by_id_takes_only_that_version(self) -> None:
        self.versioning("Enabled")
        one, two, three = (self.put("a", body)["VersionId"] for body in (b"1", b"2", b"3"))
        for _ in "once", "again":
            self.assertEqual(self.delete("a", VersionId=two)["VersionId"], two)
        with self.refused("NoSuchVersion"):
            self.get("a", VersionId=two)
        self.assertEqual(self.get("a"), b"3")
        self.delete("a", VersionId=three)
        self.assertEqual((self.get("a"), self.listed()), (b"1", [("a", one, True)]))

    def test_while_suspended_writes_replace_the_version_null(self) -> None:
        self.put("a", b"before")
        self.versioning("Enabled")
        kept = self.put("a", b"kept")["VersionId"]
        self.versioning("Suspended")
        for body in b"one", b"two":
            self.put("a", body)
        self.assertEqual(self.listed(), [("a", "null", True), ("a", kept, False)])
        self.assertEqual(self.get("a", VersionId="null"), b"two")
        self.assertTrue(self.delete("a")["DeleteMarker"])
        self.assertEqual(self.listed(), [("a", "null", True), ("a", kept, False)])
        self.assertEqual((self.keys(), self.get("a", VersionId=kept)), ([], b"kept"))

    def test_pages_go_by_key_and_then_from_new_to_old(self) -> None:
        self.versioning("Enabled")
        expected = []
        for key in "a", "b/c", "b/é +%", "d":
            ids = [self.put(key, body)["VersionId"] for body in (b"1", b"2")]
            ids += [self.delete(key)["VersionId"]] if "/" in key else []
            expected += [(key, it, it == ids[-1]) for it in reversed(ids)]
        self.assertEqual(self.listed(), expected)
        self.assertEqual(self.listed(Prefix="b/"), expected[2:8])
        self.assertEqual(self.listed(Delimiter="/"), expected[:2] + expected[8:])
        top = self.s3.list_object_versions(Bucket=self.bucket, Delimiter="/")
        self.assertEqual(top["CommonPrefixes"], [{"Prefix": "b/"}])

    def test_a_copy_brings_an_old_version_back(self) -> None:
        self.versioning("Enabled")
        old = self.put("a", b"old")["VersionId"]
        self.put("a", b"new")
        copied = self.s3.copy_object(**self.at("a"), CopySource=self.at("a") | {"VersionId": old})
        self.assertEqual((copied["CopySourceVersionId"], self.get("a")), (old, b"old"))
        self.assertEqual(len(self.listed()), 3)

    def test_grants_and_transforms_hold_for_old_versions(self) -> None:
        self.versioning("Enabled")
        reader = self.client_as("reader")
        old = self.put("a", b"old")["VersionId"]
        self.put("a", b"new")
        self.node.policy(self.bucket, transform("uppercase"))
        self.s3 = reader
        self.assertEqual(self.get("a", VersionId=old), b"OLD")
        with self.refused("AccessDenied"):
            self.get("a", VersionId=old, Bucket=f"{self.bucket}--raw")
        with self.refused("AccessDenied"):
            self.delete("a", VersionId=old)
        with self.refused("AccessDenied"):
            self.versioning("Suspended")

    def test_old_versions_outlast_a_collection(self) -> None:
        self.versioning("Enabled")
        body = self.bucket.encode() * 10_000
        old = self.put("a", body)["VersionId"]
        self.delete("a")
        self.node.althing("file", "gc")
        self.assertTrue(self.get("a", VersionId=old) == body)


class Emptying(test_clients.Clients):
    """Tools delete each listed version, and then the bucket."""

    def fill(self) -> None:
        for key in "a", "a", "b/c", "d":
            self.put(key)
        self.s3.delete_object(**self.at("d"))

    def test_boto3(self) -> None:
        access, secret = self.node.operator
        session = boto3.Session(access, secret)
        bucket = session.resource("s3", endpoint_url=self.node.endpoint).Bucket(self.bucket)
        for statuses in [], ["Enabled"], ["Enabled", "Suspended"]:
            bucket.create()
            self.fill()
            for status in statuses:
                self.versioning(status)
                self.fill()
            bucket.object_versions.page_size(2).delete()
            bucket.delete()
            with self.refused("NoSuchBucket"):
                self.keys()

    def test_rclone(self) -> None:
        self.writer = self.node.operator
        self.versioning("Enabled")
        self.fill()
        self.call(NEWEST / "rclone", "purge", self.remote, **self.rclone_remote(self.node.endpoint))
        with self.refused("NoSuchBucket"):
            self.keys()
