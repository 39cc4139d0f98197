"""A move is a copy and a delete. Out of a bucket that resizes, it must not cost the original."""

import test_clients
from house import PHOTO, RESIZE, ZIPPED, Credentials


class Moves(test_clients.Clients):
    def setUp(self) -> None:
        super().setUp()
        self.raw, self.archive = f"{self.bucket}--raw", f"{self.bucket}-archive"
        self.writer: Credentials = self.node.operator
        self.node.policy(self.bucket, RESIZE)
        self.put("a.png", PHOTO)
        self.source, self.target = self.at("a.png"), {"Bucket": self.archive, "Key": "a.png"}

    def check_original(self) -> None:
        self.assertTrue(self.get("a.png", Bucket=self.raw) == PHOTO)

    def test_the_moves_of_clients_fail_and_name_the_raw_bucket(self) -> None:
        with self.assertRaisesRegex(AssertionError, self.raw):
            self.aws("s3", "mv", f"{self.url}a.png", f"s3://{self.archive}/a.png")
        self.check_original()
        with self.assertRaisesRegex(AssertionError, self.raw):
            self.rclone("moveto", "--retries=1", f"{self.remote}/a.png", f"house:{self.archive}/b")
        self.check_original()

    def test_no_token_and_no_kind_of_delete_completes_the_move(self) -> None:
        for s3 in self.s3, self.client_as("writer"):
            s3.copy_object(**self.target, CopySource=self.source)
            self.assertEqual(self.get("a.png", Bucket=self.archive), self.get("a.png"))
            with self.refused("AccessDenied", saying=self.raw):
                s3.delete_object(**self.source)
            done = s3.delete_objects(Bucket=self.bucket, Delete={"Objects": [{"Key": "a.png"}]})
            self.assertIn(self.raw, done["Errors"][0]["Message"])
            self.check_original()

    def test_a_copy_in_parts_is_guarded_too(self) -> None:
        upload = self.target | {
            "UploadId": self.s3.create_multipart_upload(**self.target)["UploadId"]
        }
        copied = self.s3.upload_part_copy(**upload, PartNumber=1, CopySource=self.source)
        part = {"PartNumber": 1, "ETag": copied["CopyPartResult"]["ETag"]}
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        with self.refused("AccessDenied", saying=self.raw):
            self.s3.delete_object(**self.source)
        self.check_original()

    def test_a_move_out_of_the_raw_bucket_takes_the_original(self) -> None:
        self.s3.copy_object(**self.target, CopySource=self.source)
        self.aws("s3", "mv", f"s3://{self.raw}/a.png", f"s3://{self.archive}/a.png")
        self.assertTrue(self.get("a.png", Bucket=self.archive) == PHOTO)
        self.assertEqual(self.keys(), [])

    def test_deletes_that_lose_nothing_by_a_copy_go_through(self) -> None:
        self.s3.copy_object(**self.at("b.png"), CopySource=self.source)
        self.s3.delete_object(**self.source)
        self.s3.delete_object(**self.at("b.png"))
        self.node.policy(self.bucket, *ZIPPED)
        self.put("a.png", PHOTO)
        self.s3.copy_object(**self.target, CopySource=self.source)
        self.s3.delete_object(**self.source)
        self.assertEqual(self.keys(), [])
