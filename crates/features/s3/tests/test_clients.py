"""Each client has an endpoint, credentials, and otherwise its default settings."""

import os
import random
import struct
from pathlib import Path

from house import GREETINGS, NEWEST, PHOTO, RESIZE, ZIPPED, Case, Credentials, folder

# The large file is above the size at which awscli, boto3 and s3cmd send parts.
FILES = {
    "empty": b"",
    "é +%.txt": b"odd",
    "deep/er/random": random.Random(1).randbytes(300_000),
    "large": b"".join(b"%1023d\n" % line for line in range(16 << 10)),
}
# With this variable, a program in Go logs this text if it speaks HTTP/2.
LOG_HTTP_2, HTTP_2 = {"GODEBUG": "http2debug=1"}, "http2: Transport received"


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

    def credentials(self) -> Credentials:
        return self.writer

    def rclone_remote(self, endpoint: str) -> dict[str, str]:
        remote = {
            "TYPE": "s3",
            "PROVIDER": "Other",
            "ENDPOINT": endpoint,
            "ACCESS_KEY_ID": self.writer.access,
            "SECRET_ACCESS_KEY": self.writer.secret,
        }
        return {f"RCLONE_CONFIG_HOUSE_{name}": value for name, value in remote.items()}

    def rclone(self, *args: str | Path) -> str:
        return self.call("rclone", *args, **self.rclone_remote(self.node.endpoint))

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
        self.aws("s3", "sync", tree(), self.url)
        self.aws("s3", "cp", f"{self.url}large", f"{self.url}copy")
        self.aws("s3", "sync", self.url, back)
        self.assertTrue(files(back) == FILES | {"copy": FILES["large"]})
        self.aws("s3", "rb", "--force", self.url)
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


class Newest(Clients):
    """The newest rclone and restic. Over TLS they choose HTTP/2."""

    def sync(self, endpoint: str, **env: str) -> str:
        source, back = tree(), folder()
        env |= self.rclone_remote(endpoint)
        said = self.call(NEWEST / "rclone", "sync", source, self.remote, **env)
        self.call(NEWEST / "rclone", "moveto", f"{self.remote}/empty", f"{self.remote}/b", **env)
        self.call(NEWEST / "rclone", "sync", self.remote, back, **env)
        (back / "b").rename(back / "empty")
        self.assertTrue(files(back) == FILES)
        self.call(NEWEST / "rclone", "purge", self.remote, **env)
        with self.refused("NoSuchBucket"):
            self.keys()
        return said

    def repository(self, endpoint: str) -> dict[str, str]:
        return {"RESTIC_REPOSITORY": f"s3:{endpoint}/{self.bucket}", "RESTIC_PASSWORD": "test"}

    def back_up(self, env: dict[str, str]) -> None:
        source, back = tree(), folder()
        self.call(NEWEST / "restic", "init", **env)
        self.call(NEWEST / "restic", "backup", source, **env)
        self.call(NEWEST / "restic", "restore", "latest", "--target", back, **env)
        self.assertTrue(files(back / source.relative_to("/")) == FILES)

    def test_rclone_over_http_1(self) -> None:
        self.sync(self.node.endpoint)

    def test_restic_over_http_1(self) -> None:
        self.back_up(self.repository(self.node.endpoint))

    def test_rclone_over_http_2(self) -> None:
        said = self.sync(self.node.secure, SSL_CERT_FILE=self.node.authority, **LOG_HTTP_2)
        self.assertIn(HTTP_2, said)

    def test_restic_over_http_2(self) -> None:
        env = self.repository(self.node.secure) | {"SSL_CERT_FILE": self.node.authority}
        self.back_up(env)
        # restic shows the log of its libraries only after a failure.
        with self.assertRaisesRegex(AssertionError, HTTP_2):
            self.call(NEWEST / "restic", "cat", "pack", "1" * 64, **env | LOG_HTTP_2)

    def test_awscli_copies_and_renames_small_and_large_objects_over_tls(self) -> None:
        env = {"AWS_ENDPOINT_URL": self.node.secure, "AWS_CA_BUNDLE": self.node.authority}
        self.aws("s3", "sync", tree(), f"{self.url}a", "--sse", "AES256", **env)
        self.aws("s3", "cp", f"{self.url}a/é +%.txt", f"{self.url}copy", **env)
        self.aws("s3", "mv", "--recursive", f"{self.url}a", f"{self.url}b", **env)
        moved = {f"b/{name}": content for name, content in FILES.items()}
        self.assertTrue({key: self.get(key) for key in self.keys()} == moved | {"copy": b"odd"})

    def test_awscli_keeps_a_file_name_outside_ascii(self) -> None:
        file, name = folder() / "a.pdf", 'attachment; filename="Grüße.pdf"'
        file.write_bytes(b"pdf")
        self.aws("s3", "cp", file, self.url, "--content-disposition", name)
        self.assertRegex(self.head("a.pdf")["ContentDisposition"], GREETINGS)

    def test_bisync_carries_files_and_deletions_both_ways(self) -> None:
        local, env = folder(), self.rclone_remote(self.node.endpoint)
        bisync: list[str | Path] = [NEWEST / "rclone", "bisync", local, self.remote]
        for name in "abcde":
            (local / name).write_text(name)
        self.call(*bisync, "--resync", **env)
        (local / "a").unlink()
        (local / "from here").write_text("here")
        self.s3.delete_object(**self.at("b"))
        self.put("from there", b"there")
        self.call(*bisync, **env)
        self.assertEqual(self.keys(), ["c", "d", "e", "from here", "from there"])
        self.assertEqual(files(local), {key: self.get(key) for key in self.keys()})


class Resized(Clients):
    def test_all_clients_list_and_download_the_small_photo(self) -> None:
        self.node.policy(self.bucket, RESIZE)
        photo = folder() / "a.png"
        photo.write_bytes(PHOTO)
        self.s3cmd("put", photo, f"s3://{self.bucket}--raw/")
        small, back = self.get("a.png"), folder()
        self.assertEqual(max(struct.unpack(">II", small[16:24])), 64)
        for listed in (
            self.aws("s3", "ls", self.url),
            self.s3cmd("ls", self.url),
            self.rclone("ls", self.remote),
        ):
            self.assertIn(f" {len(small)} ", listed)
        self.aws("s3", "cp", f"{self.url}a.png", back / "aws")
        self.s3cmd("get", f"{self.url}a.png", back / "s3cmd")
        self.rclone("copy", self.remote, back)
        self.assertEqual(list(files(back).values()), [small] * 3)
