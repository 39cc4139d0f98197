"""Each client has an endpoint, credentials, and otherwise its default settings."""

import os
import random
import struct
import sys
from pathlib import Path

from house import PHOTO, RESIZE, ZIPPED, Case, folder, run

# The large file is above the size at which awscli, boto3 and s3cmd send parts.
FILES = {
    "empty": b"",
    "é +%.txt": b"odd",
    "deep/er/random": random.Random(1).randbytes(300_000),
    "large": b"".join(b"%1023d\n" % line for line in range(16 << 10)),
}


def tree() -> Path:
    root = folder()
    for name, content in FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    return root


def files(root: Path) -> dict[str, bytes]:
    return {
        str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()
    }


class Clients(Case):
    def setUp(self) -> None:
        super().setUp()
        self.url, self.remote = f"s3://{self.bucket}/", f"house:{self.bucket}"
        self.writer = self.node.token(
            self.bucket, "--role", "writer", "--prefix", f"/{self.bucket}"
        )

    def call(self, *command: str | Path, **env: str) -> str:
        access, secret = self.writer
        ran = run(*command, AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret, **env)
        # These clients hide a failed attempt behind a retry.
        self.assertNotRegex(ran.stderr, "ERROR|MD5|[Rr]etrying")
        return ran.stdout + ran.stderr

    def aws(self, *args: str | Path) -> str:
        return self.call(
            sys.executable, "-m", "awscli", "--endpoint-url", self.node.endpoint, "s3", *args
        )

    def rclone(self, *args: str | Path) -> str:
        remote = {
            "TYPE": "s3",
            "PROVIDER": "Other",
            "ENDPOINT": self.node.endpoint,
            "ACCESS_KEY_ID": self.writer.access,
            "SECRET_ACCESS_KEY": self.writer.secret,
        }
        return self.call(
            "rclone",
            *args,
            **{f"RCLONE_CONFIG_HOUSE_{name}": value for name, value in remote.items()},
        )

    def s3cmd(self, *args: str | Path) -> str:
        host = self.node.endpoint.removeprefix("http://")
        keys = ["--access_key", self.writer.access, "--secret_key", self.writer.secret]
        return self.call("s3cmd", "--host", host, "--host-bucket", host, "--no-ssl", *keys, *args)

    def restic(self, *args: str | Path) -> str:
        return self.call(
            "restic", "-r", f"s3:{self.node.endpoint}/{self.bucket}", *args, RESTIC_PASSWORD="test"
        )


class Plain(Clients):
    def test_rclone(self) -> None:
        source, back = tree(), folder()
        self.assertIn("Copied", self.rclone("sync", "-v", source, self.remote))
        self.assertNotRegex(self.rclone("sync", "-v", source, self.remote), "Copied|Updated")
        os.utime(source / "é +%.txt", (1e9, 1e9))
        self.assertIn("Updated modification time", self.rclone("sync", "-v", source, self.remote))
        self.rclone("check", source, self.remote)
        self.rclone("sync", self.remote, back)
        self.assertTrue(files(back) == FILES)
        self.rclone("purge", self.remote)
        self.assertNotIn(self.bucket, self.rclone("lsd", "house:"))

    def test_s3cmd(self) -> None:
        source, back = tree(), folder()
        self.s3cmd("rb", self.url)
        self.s3cmd("mb", self.url)
        self.assertIn(self.bucket, self.s3cmd("ls"))
        self.assertIn("part 2 of 2", self.s3cmd("sync", "--progress", f"{source}/", self.url))
        self.assertNotIn("upload:", self.s3cmd("sync", f"{source}/", self.url))
        self.s3cmd("cp", f"{self.url}é +%.txt", f"{self.url}copy")
        self.s3cmd("get", "--recursive", self.url, back)
        self.assertTrue(files(back) == FILES | {"copy": b"odd"})
        self.s3cmd("del", "--recursive", "--force", self.url)
        self.assertEqual(self.keys(), [])

    def test_restic(self) -> None:
        source, back = tree(), folder()
        self.restic("init")
        self.restic("backup", source)
        self.restic("check", "--read-data")
        self.restic("restore", "latest", "--target", back)
        self.assertTrue(files(back / source.relative_to("/")) == FILES)

    def test_awscli(self) -> None:
        back = folder()
        self.aws("sync", tree(), self.url)
        self.aws("cp", f"{self.url}large", f"{self.url}copy")
        self.aws("sync", self.url, back)
        self.assertTrue(files(back) == FILES | {"copy": FILES["large"]})
        self.aws("rb", "--force", self.url)
        with self.refused("NoSuchBucket"):
            self.keys()

    def test_boto3(self) -> None:
        source, back, s3 = tree(), folder() / "file", self.node.client(self.writer)
        for name, content in FILES.items():
            s3.upload_file(source / name, self.bucket, name)
            s3.download_file(self.bucket, name, back)
            self.assertTrue(back.read_bytes() == content, name)


class Zipped(Plain):
    def setUp(self) -> None:
        super().setUp()
        self.node.policy(self.bucket, *ZIPPED)


class Resized(Clients):
    def test_all_clients_list_and_download_the_small_photo(self) -> None:
        self.node.policy(self.bucket, RESIZE)
        photo = folder() / "a.png"
        photo.write_bytes(PHOTO)
        self.s3cmd("put", photo, f"s3://{self.bucket}--raw/")
        small, back = self.get("a.png"), folder()
        self.assertEqual(max(struct.unpack(">II", small[16:24])), 64)
        for listed in (
            self.aws("ls", self.url),
            self.s3cmd("ls", self.url),
            self.rclone("ls", self.remote),
        ):
            self.assertIn(f" {len(small)} ", listed)
        self.aws("cp", f"{self.url}a.png", back / "aws")
        self.s3cmd("get", f"{self.url}a.png", back / "s3cmd")
        self.rclone("copy", self.remote, back)
        self.assertEqual(list(files(back).values()), [small] * 3)
