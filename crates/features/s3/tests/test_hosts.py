"""The bucket in the name of the host."""

from typing import Any

from botocore.config import Config
from botocore.exceptions import ClientError

from house import Case, Node, fetch, folder

VIRTUAL = Config(s3={"addressing_style": "virtual"}, signature_version="s3v4")


class Hosts(Case):
    def below(self, domain: str) -> Any:
        return self.node.client(endpoint_url=self.node.named(domain), config=VIRTUAL)

    def sync_down(self, domain: str) -> list[str]:
        """The names in a local folder after `sync --delete`, whether that succeeds or not."""
        local, config = folder(), folder() / "config"
        (local / "a.txt").write_bytes(b"bytes")
        config.write_text("[default]\ns3 =\n  addressing_style = virtual\n")
        env = {"AWS_CONFIG_FILE": str(config), "AWS_ENDPOINT_URL": self.node.named(domain)}
        try:
            self.aws("s3", "sync", f"s3://{self.bucket}", local, "--delete", **env)
        except AssertionError as failure:
            self.assertRegex(str(failure), "s3.domains")
        return sorted(path.name for path in local.iterdir())

    def test_a_sync_gets_the_objects_or_fails_and_never_empties_the_folder(self) -> None:
        self.put("a.txt")
        self.put("b.txt")
        self.assertEqual(self.sync_down("localhost"), ["a.txt", "b.txt"])
        self.assertEqual(self.sync_down("unknown.test"), ["a.txt"])

    def test_a_key_that_begins_like_a_bucket_stays_in_its_own_bucket(self) -> None:
        other = f"{self.bucket}-docs"
        self.put("b.txt", b"theirs", Bucket=other)
        key, s3 = f"{other}/b.txt", self.below("localhost")
        s3.put_object(**self.at(key), Body=b"ours")
        self.assertEqual(self.get(key), b"ours")
        self.assertEqual(s3.get_object(**self.at(key))["Body"].read(), b"ours")
        s3.delete_object(**self.at(key))
        self.assertEqual((self.keys(), self.get("b.txt", Bucket=other)), ([], b"theirs"))

    def test_under_an_unknown_domain_no_request_reaches_another_bucket(self) -> None:
        other = f"{self.bucket}-docs"
        self.put("b.txt", b"theirs", Bucket=other)
        s3 = self.below("unknown.test")
        for function in s3.get_object, s3.put_object, s3.delete_object:
            with self.refused("InvalidRequest", saying="s3.domains"):
                function(**self.at(f"{other}/b.txt"))
        self.assertEqual(self.get("b.txt", Bucket=other), b"theirs")

    def test_buckets_copies_parts_and_links_work_below_localhost(self) -> None:
        self.s3, self.bucket = self.below("localhost"), f"{self.bucket}-new"
        self.s3.create_bucket(Bucket=self.bucket)
        self.s3.head_bucket(Bucket=self.bucket)
        self.assertIn(self.bucket, [it["Name"] for it in self.s3.list_buckets()["Buckets"]])
        self.s3.complete_multipart_upload(**self.one_part("a", b"part"))
        self.s3.copy_object(**self.at("b"), CopySource=self.at("a"))
        link = self.s3.generate_presigned_url("get_object", self.at("b"))
        self.assertIn(f"//{self.bucket}.localhost:", link)
        self.assertEqual(fetch("GET", link).body, b"part")
        self.s3.delete_objects(Bucket=self.bucket, Delete={"Objects": [{"Key": "a"}]})
        self.assertEqual(self.keys(), ["b"])

    def test_a_list_of_objects_never_gets_the_list_of_buckets(self) -> None:
        s3 = self.below("unknown.test")
        for function in s3.list_objects, s3.list_objects_v2, s3.list_object_versions:
            with self.subTest(function), self.assertRaisesRegex(ClientError, "s3.domains"):
                function(Bucket=self.bucket)

    def test_path_style_works_under_names_with_dots(self) -> None:
        for host in "localhost", "pi.home.test":
            self.s3 = self.node.client(endpoint_url=self.node.named(host))
            self.put(host)
            self.assertIn(host, self.keys())

    def test_a_setting_names_other_domains(self) -> None:
        self.node = Node("up", s3_domains="s3.home.test")
        self.addCleanup(self.node.stop)
        self.below("s3.home.test").put_object(**self.at("a"), Body=b"bytes")
        self.s3 = self.node.client(endpoint_url=self.node.named("s3.home.test"))
        self.assertEqual(self.keys(), ["a"])
