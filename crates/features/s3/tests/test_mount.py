"""A bucket as a drive. This needs FUSE."""

import os
import subprocess

import test_clients
from house import NEWEST, folder, run, until


class Mount(test_clients.Clients):
    def test_a_mounted_bucket_is_read_and_written(self) -> None:
        self.put("old/a.txt", b"old")
        drive = folder()
        options = ["--vfs-cache-mode", "writes", "--vfs-write-back", "100ms", "--quiet"]
        rclone = subprocess.Popen(
            [NEWEST / "rclone", "mount", self.remote, drive, *options],
            env=os.environ | self.rclone_remote(self.node.endpoint),
        )
        self.addCleanup(rclone.wait, 60)
        self.addCleanup(rclone.terminate)
        until(lambda: drive.is_mount() or rclone.poll() is not None)
        self.assertTrue(drive.is_mount(), "rclone could not mount; it needs /dev/fuse and fuse3")
        self.addCleanup(run, "fusermount3", "-uz", drive)

        self.assertEqual((drive / "old/a.txt").read_bytes(), b"old")
        (drive / "Grüße.txt").write_bytes(b"new")
        until(lambda: "Grüße.txt" in self.keys())
        self.assertEqual(self.get("Grüße.txt"), b"new")
        (drive / "old/a.txt").rename(drive / "b.txt")
        (drive / "Grüße.txt").unlink()
        until(lambda: self.keys() == ["b.txt"])
        self.assertEqual(self.get("b.txt"), b"old")
