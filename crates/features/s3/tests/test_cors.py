"""The origins whose pages may use a bucket."""

from typing import Any

from house import Answer, Case, fetch

APP = "https://app.example.test"
ALLOWED = "access-control-allow-origin"
RULE: dict[str, Any] = {
    "AllowedOrigins": ["https://*.example.test"],
    "AllowedMethods": ["GET", "PUT", "POST"],
    "AllowedHeaders": ["x-amz-meta-*", "content-type"],
    "ExposeHeaders": ["ETag"],
    "MaxAgeSeconds": 600,
}


class Cors(Case):
    def allow(self, *rules: dict[str, Any]) -> None:
        self.s3.put_bucket_cors(Bucket=self.bucket, CORSConfiguration={"CORSRules": rules})

    def preflight(self, origin: str = APP, method: str = "PUT", names: str = "") -> Answer:
        headers = {"origin": origin, "access-control-request-method": method}
        headers |= {"access-control-request-headers": names} if names else {}
        return fetch("OPTIONS", self.link("put_object", "a"), headers=headers)

    def check_shut(self, answer: Answer) -> None:
        self.assertEqual((answer.status, answer.headers[ALLOWED]), (403, None))

    def test_without_a_rule_no_origin_is_let_in(self) -> None:
        self.allow(RULE)
        self.assertEqual(self.s3.get_bucket_cors(Bucket=self.bucket)["CORSRules"], [RULE])
        self.assertEqual(self.keys(), [])
        self.s3.delete_bucket_cors(Bucket=self.bucket)
        with self.refused("NoSuchCORSConfiguration"):
            self.s3.get_bucket_cors(Bucket=self.bucket)
        self.check_shut(self.preflight())
        self.put("a")
        answer = fetch("GET", self.link("get_object", "a"), headers={"origin": APP})
        self.assertEqual((answer.body, answer.headers[ALLOWED]), (b"bytes", None))

    def test_a_preflight_passes_only_as_a_rule_says(self) -> None:
        self.allow(RULE)
        status, headers, _ = self.preflight(names="Content-Type, x-amz-meta-by")
        self.assertEqual((status, headers[ALLOWED]), (200, APP))
        self.assertIn("PUT", headers["access-control-allow-methods"])
        self.assertIn("x-amz-meta-by", headers["access-control-allow-headers"])
        self.assertEqual(headers["access-control-max-age"], "600")
        self.check_shut(self.preflight(origin="https://app.example.test.other.test"))
        self.check_shut(self.preflight(method="DELETE"))
        self.check_shut(self.preflight(names="content-type, x-other"))

    def test_links_forms_and_errors_name_the_origin(self) -> None:
        self.allow(RULE)
        origin = {"origin": APP}
        for status, answer in (
            (404, fetch("GET", self.link("get_object", "a"), headers=origin)),
            (200, fetch("PUT", self.link("put_object", "a"), b"x", origin)),
            (200, fetch("GET", self.link("get_object", "a"), headers=origin)),
            (204, self.form("b").post(b"x", origin=APP)),
            (403, fetch("GET", f"{self.node.endpoint}/{self.bucket}/a", headers=origin)),
        ):
            self.assertEqual((answer.status, answer.headers[ALLOWED]), (status, APP))
            self.assertEqual(answer.headers["access-control-expose-headers"].lower(), "etag")
            self.assertIn("origin", answer.headers["vary"].lower())

    def test_a_writer_changes_no_rule(self) -> None:
        self.allow(RULE)
        self.s3 = self.client_as("writer")
        with self.refused("AccessDenied"):
            self.allow(RULE | {"AllowedOrigins": ["*"]})
        with self.refused("AccessDenied"):
            self.s3.delete_bucket_cors(Bucket=self.bucket)
        self.assertEqual(self.preflight().status, 200)

    def test_bad_rules_leave_the_old_ones(self) -> None:
        self.allow(*[RULE] * 100)
        for rules in (
            [RULE] * 101,
            [RULE | {"AllowedMethods": ["PATCH"]}],
            [RULE | {"AllowedOrigins": ["https://*.*.test"]}],
            [RULE | {"AllowedOrigins": ["https://" + "a" * (64 << 10)]}],
        ):
            codes = "InvalidRequest", "InvalidArgument", "MalformedXML", "MaxMessageLengthExceeded"
            with self.subTest(str(rules)[:100]), self.refused(*codes):
                self.allow(*rules)
        self.assertEqual(self.s3.get_bucket_cors(Bucket=self.bucket)["CORSRules"], [RULE] * 100)

    def test_a_new_bucket_has_no_rules_of_a_deleted_one(self) -> None:
        self.allow(RULE)
        self.s3.delete_bucket(Bucket=self.bucket)
        self.s3.create_bucket(Bucket=self.bucket)
        self.check_shut(self.preflight())
