"""A move is a copy and a delete. Out of a bucket that resizes, it must not cost the original.

Into a private folder, it must not leave a photo's previews behind.
"""

import test_clients
from house import PHOTO, RESIZE, ZIPPED, Credentials


class Hiding(test_clients.Clients):
    PREVIEW = "@eaDir/1.jpg/XL.jpg"
    NAMES = ("1.jpg", "1.jpg.xmp", PREVIEW)

    def setUp(self) -> None:
        super().setUp()
        self.node.althing("private", "add", f"/{self.bucket}/mine", self.bucket)
        self.s3 = self.node.client(self.writer)
        for name in reversed(self.NAMES):
            self.put(f"open/{name}", name.encode())

    def copy(self, name: str) -> None:
        self.s3.copy_object(**self.at(f"mine/{name}"), CopySource=self.at(f"open/{name}"))

    def check_hidden(self) -> None:
        self.assertEqual(self.keys(), [f"mine/{name}" for name in self.NAMES])
        for name in self.NAMES:
            self.assertEqual(self.get(f"mine/{name}"), name.encode())
        trash = self.node.althing("file", "list", f"/{self.bucket}/open", "--deleted")
        self.assertNotIn("1.jpg", str(trash))

    def test_companions_follow_the_delete_and_can_still_be_copied(self) -> None:
        self.copy("1.jpg")
        self.copy("1.jpg.xmp")
        self.assertIn(f"open/{self.PREVIEW}", self.keys())
        self.s3.delete_object(**self.at("open/1.jpg"))
        self.check_hidden()
        self.copy(self.PREVIEW)
        self.s3.delete_object(**self.at(f"open/{self.PREVIEW}"))
        self.check_hidden()

    def test_rclone_moves_the_folder_without_an_error(self) -> None:
        self.rclone("move", f"{self.remote}/open", f"{self.remote}/mine")
        self.check_hidden()

    def copy_in_parts(self, key: str) -> None:
        upload = self.at(key)
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        copied = self.s3.upload_part_copy(**upload, PartNumber=1, CopySource=self.at("open/1.jpg"))
        part = {"PartNumber": 1, "ETag": copied["CopyPartResult"]["ETag"]}
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})

    def test_companions_follow_a_copy_in_parts(self) -> None:
        self.copy_in_parts("mine/1.jpg")
        self.s3.delete_object(**self.at("open/1.jpg"))
        self.check_hidden()

    def test_a_copy_in_parts_is_found_after_a_rename(self) -> None:
        self.copy_in_parts("mine/new.jpg")
        self.s3.copy_object(**self.at("mine/1.jpg"), CopySource=self.at("mine/new.jpg"))
        self.s3.delete_object(**self.at("mine/new.jpg"))
        self.s3.delete_object(**self.at("open/1.jpg"))
        self.check_hidden()

    def enable_versioning(self) -> None:
        self.node.client().put_bucket_versioning(
            Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"}
        )

    def test_companions_follow_a_delete_by_version_id(self) -> None:
        self.enable_versioning()
        self.copy("1.jpg")
        self.s3.delete_object(**self.at("open/1.jpg"), VersionId="null")
        self.check_hidden()

    def test_a_move_does_not_bring_back_the_previous_version(self) -> None:
        self.enable_versioning()
        self.put("open/1.jpg", b"draft")
        self.put("open/1.jpg", b"1.jpg")
        self.copy("1.jpg")
        newest = self.head("open/1.jpg")["VersionId"]
        with self.assertRaisesRegex(self.s3.exceptions.ClientError, "without a version id"):
            self.s3.delete_object(**self.at("open/1.jpg"), VersionId=newest)
        self.s3.delete_object(**self.at("open/1.jpg"))
        self.check_hidden()

    def test_a_delete_by_somebody_else_moves_nothing(self) -> None:
        self.copy("1.jpg")
        self.node.client().delete_object(**self.at("open/1.jpg"))
        self.assertEqual(self.keys(), ["mine/1.jpg", "open/1.jpg.xmp", f"open/{self.PREVIEW}"])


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
