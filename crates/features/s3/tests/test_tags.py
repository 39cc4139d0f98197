"""The tags of objects."""

from house import Case


class Tags(Case):
    def tag(self, key: str, *tags: tuple[str, str], **options: str) -> None:
        listed = [{"Key": name, "Value": value} for name, value in tags]
        self.s3.put_object_tagging(**self.at(key), Tagging={"TagSet": listed}, **options)

    def test_tags_are_replaced_and_deleted_apart_from_the_object(self) -> None:
        etag = self.put("a", Tagging="kind=bill&to=J%C3%BCrgen%20K", Metadata={"by": "me"})["ETag"]
        self.assertEqual(self.tags("a"), {"kind": "bill", "to": "Jürgen K"})
        self.assertEqual(self.s3.get_object(**self.at("a"))["TagCount"], 2)
        self.tag("a", ("Kind", "paid"), ("empty", ""))
        self.assertEqual(self.tags("a"), {"Kind": "paid", "empty": ""})
        self.s3.delete_object_tagging(**self.at("a"))
        head = self.head("a")
        self.assertEqual((self.tags("a"), head["ETag"], head["Metadata"]), ({}, etag, {"by": "me"}))

    def test_a_new_object_has_no_tags_of_the_old_one(self) -> None:
        self.put("a", Tagging="kind=bill")
        self.put("a")
        self.assertEqual(self.tags("a"), {})
        with self.refused("NoSuchKey"):
            self.tag("missing", ("kind", "bill"))

    def test_a_copy_treats_tags_and_metadata_apart(self) -> None:
        self.put("a", Tagging="kind=bill", Metadata={"by": "me"})
        copy = self.at("b") | {"CopySource": f"{self.bucket}/a"}
        self.s3.copy_object(**copy, MetadataDirective="REPLACE")
        self.assertEqual((self.tags("b"), self.head("b")["Metadata"]), ({"kind": "bill"}, {}))
        self.s3.copy_object(**copy, TaggingDirective="REPLACE")
        self.assertEqual((self.tags("b"), self.head("b")["Metadata"]), ({}, {"by": "me"}))

    def test_the_limits_hold_before_anything_is_stored(self) -> None:
        most = {str(number) * 128: "v" * 256 for number in range(10)}
        self.put("a")
        self.tag("a", *most.items())
        for tags in (
            [(str(number), "") for number in range(11)],
            [("k" * 129, "")],
            [("k", "v" * 257)],
            [("k", "1"), ("k", "2")],
            [("aws:k", "")],
        ):
            with self.subTest(tags):
                with self.refused("InvalidTag", "BadRequest"):
                    self.tag("a", *tags)
                with self.refused("InvalidTag", "BadRequest", "InvalidArgument"):
                    self.put("a", b"other", Tagging="&".join(map("=".join, tags)))
        self.assertEqual((self.tags("a"), self.get("a")), (most, b"bytes"))

    def test_a_reader_changes_no_tag(self) -> None:
        self.put("a", Tagging="kind=bill")
        self.s3 = self.client_as("reader")
        with self.refused("AccessDenied"):
            self.tag("a", ("kind", "paid"))
        with self.refused("AccessDenied"):
            self.s3.delete_object_tagging(**self.at("a"))
        self.assertEqual(self.tags("a"), {"kind": "bill"})

    def test_tags_belong_to_a_version_and_make_none(self) -> None:
        self.versioning("Enabled")
        old = self.put("a", b"old", Tagging="kind=bill")["VersionId"]
        new = self.put("a", b"new")["VersionId"]
        self.tag("a", ("kind", "paid"))
        listed = self.s3.list_object_versions(Bucket=self.bucket)["Versions"]
        self.assertEqual([it["VersionId"] for it in listed], [new, old])
        self.assertEqual(self.tags("a", VersionId=old), {"kind": "bill"})
        self.assertEqual(self.tags("a", VersionId=new), {"kind": "paid"})
