"""The rules of a lifecycle. They count in days, so the crate's own tests let the time pass."""

from typing import Any

from house import Case

RULE: dict[str, Any] = {
    "ID": "logs",
    "Status": "Enabled",
    "Filter": {"Prefix": "logs/"},
    "Expiration": {"Days": 30},
}
INVALID = "InvalidArgument", "InvalidRequest", "MalformedXML"


class Lifecycles(Case):
    def keep(self, *rules: dict[str, Any]) -> None:
        self.s3.put_bucket_lifecycle_configuration(
            Bucket=self.bucket, LifecycleConfiguration={"Rules": rules}
        )

    def rules(self) -> Any:
        return self.s3.get_bucket_lifecycle_configuration(Bucket=self.bucket)["Rules"]

    def test_rules_are_put_replaced_and_deleted(self) -> None:
        tagged = {"And": {"Prefix": "a/", "Tags": [{"Key": "kind", "Value": "draft"}]}}
        rules = [
            RULE | {"ID": "tagged", "Filter": tagged, "Status": "Disabled"},
            RULE | {"ID": "markers", "Expiration": {"ExpiredObjectDeleteMarker": True}},
            RULE | {"ID": "old", "NoncurrentVersionExpiration": {"NoncurrentDays": 7}},
            RULE | {"ID": "parts", "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}},
        ]
        self.keep(RULE)
        self.keep(*rules)
        self.assertEqual((self.rules(), self.keys()), (rules, []))
        self.s3.delete_bucket_lifecycle(Bucket=self.bucket)
        with self.refused("NoSuchLifecycleConfiguration"):
            self.rules()

    def test_bad_rules_leave_the_old_ones(self) -> None:
        most = [RULE | {"ID": str(number)} for number in range(1000)]
        abort = {"AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}
        self.keep(*most)
        for name, rules in {
            "too many": [*most, RULE],
            "one id twice": [RULE, RULE],
            "long id": [RULE | {"ID": "i" * 256}],
            "status": [RULE | {"Status": "enabled"}],
            "no days": [RULE | {"Expiration": {"Days": 0}}],
            "days and date": [RULE | {"Expiration": {"Days": 1, "Date": "2099-01-01"}}],
            "not midnight": [RULE | {"Expiration": {"Date": "2099-01-01T12:00:00Z"}}],
            "no action": [{"ID": "a", "Status": "Enabled", "Filter": {}}],
            "tags of uploads": [RULE | abort | {"Filter": {"Tag": {"Key": "a", "Value": "b"}}}],
        }.items():
            with self.subTest(name), self.refused(*INVALID):
                self.keep(*rules)
        self.assertTrue(self.rules() == most)

    def test_a_transition_is_refused(self) -> None:
        for action in (
            {"Transitions": [{"Days": 1, "StorageClass": "GLACIER"}]},
            {"NoncurrentVersionTransitions": [{"NoncurrentDays": 1, "StorageClass": "GLACIER"}]},
        ):
            with self.refused("NotImplemented"):
                self.keep(RULE | action)
        with self.refused("NoSuchLifecycleConfiguration"):
            self.rules()

    def test_a_writer_changes_no_rule(self) -> None:
        self.keep(RULE)
        self.s3 = self.client_as("writer")
        with self.refused("AccessDenied"):
            self.keep(RULE | {"Filter": {}})
        with self.refused("AccessDenied"):
            self.s3.delete_bucket_lifecycle(Bucket=self.bucket)
