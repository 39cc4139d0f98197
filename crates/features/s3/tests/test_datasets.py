"""The bucket `zfs`, whose names a contract keeps."""

from house import ROOT, Case, Node


class Datasets(Case):
    def test_the_files_of_datasets_and_snapshots_are_objects(self) -> None:
        node = Node("up")
        node.althing("deploy", ROOT / "target/guests/zfs.wasm")
        node.althing("zfs", "list", "--yes")
        self.s3, self.bucket = node.client(), "zfs"
        self.s3.create_bucket(Bucket="zfs")
        self.assertEqual([it["Name"] for it in self.s3.list_buckets()["Buckets"]], ["zfs"])
        self.assertEqual(self.keys(), [])

        old = self.put("photos/a", b"old", IfNoneMatch="*")
        with self.refused("PreconditionFailed"):
            self.put("photos/a", IfNoneMatch="*")
        node.althing("zfs", "snapshot", "photos@monday")
        self.put("photos/a", b"new", IfMatch=old["ETag"])
        self.s3.copy_object(CopySource="zfs/photos@monday/a", **self.at("photos/b"))
        self.assertEqual([self.get("photos/a"), self.get("photos/b")], [b"new", b"old"])
        self.s3.delete_object(**self.at("photos/a"))
        self.assertEqual(self.keys(), ["photos/b"])
        with self.refused("InvalidRequest"):
            self.put("photos@monday/a")
