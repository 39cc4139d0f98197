"""Uploads by a form, as from a browser."""

import base64
import hashlib
import re
from pathlib import Path

from house import V4, Case, Form, Node, crc32, fetch

ETAG = f'"{hashlib.md5(b"bytes").hexdigest()}"'


class Forms(Case):
    def test_the_key_takes_the_name_of_the_file(self) -> None:
        for body in b"", b"\r\n--\r\n", b"bytes":
            answer = self.form("in/${filename}").post(body, name="Grüße.txt")
            self.assertEqual((answer.outcome, self.get("in/Grüße.txt")), ("204", body))
        self.assertEqual(answer.headers["etag"], ETAG)

    def test_the_form_chooses_the_answer(self) -> None:
        created = self.form("a", {"success_action_status": "201"}).post(b"bytes")
        self.assertEqual(created.outcome, "201")
        self.assertIn(b"<Key>a</Key>", created.body)
        moved = self.form("a", {"success_action_redirect": "https://app.test/done"}).post(b"bytes")
        self.assertEqual(moved.outcome, "303")
        self.assertIn(
            f"https://app.test/done?bucket={self.bucket}&key=a&", moved.headers["location"]
        )

    def test_a_form_that_breaks_its_policy_stores_nothing(self) -> None:
        form = self.form("in/${filename}", None, ["starts-with", "$Content-Type", "image/"])
        form = form.having({"Content-Type": "image/png"})
        policy = base64.b64decode(form.fields["policy"]).replace(b'"in/"', b'""')
        for name, broken in {
            "key": form.having({"key": "out/a"}),
            "type": form.having({"Content-Type": "text/html"}),
            "field without a condition": form.having({"x-amz-meta-by": "me"}),
            "bucket": form._replace(url=f"{form.url}-other"),
            "signature": form.having({"x-amz-signature": "0" * 64}),
            "policy": form.having({"policy": base64.b64encode(policy).decode()}),
            "time": self.form("a", ExpiresIn=-5),
        }.items():
            with self.subTest(name):
                self.assertEqual(broken.post(b"bytes").status, 403)
        self.assertEqual(self.keys(), [])
        self.assertEqual(form.post(b"bytes").outcome, "204")

    def test_length_and_checksum_hold_before_the_object_is_replaced(self) -> None:
        form = self.form("a", None, ["content-length-range", 2, 4])
        for body, outcome in [
            (b"12", "204"),
            (b"1234", "204"),
            (b"1", "EntityTooSmall"),
            (b"12345", "EntityTooLarge"),
        ]:
            self.assertEqual(form.post(body).outcome, outcome)
        form = self.form("a", {"x-amz-checksum-crc32": crc32(b"bytes")})
        self.assertEqual((form.post(b"other").outcome, self.get("a")), ("BadDigest", b"1234"))

    def test_a_form_has_the_grants_of_its_token(self) -> None:
        signer = self.node.client(self.node.token(self.bucket, "--role", "reader"), config=V4)
        form = Form(**signer.generate_presigned_post(self.bucket, "a"))
        self.assertEqual((form.post(b"bytes").outcome, self.keys()), ("AccessDenied", []))

    def test_a_malformed_form_stores_nothing(self) -> None:
        form = self.form("a")
        self.assertEqual(form.having({"x-ignore-a": "a" * (1 << 20)}).post(b"bytes").status, 400)
        begin = "--x\r\nContent-Disposition: form-data; name="
        fields = "".join(f'{begin}"{it}"\r\n\r\n{value}\r\n' for it, value in form.fields.items())
        headers = {"content-type": "multipart/form-data; boundary=x"}
        for body in "", f"{fields}--x--\r\n", f'{fields}{begin}"file"; filename="a"\r\n\r\nno end':
            self.assertEqual(fetch("POST", form.url, body.encode(), headers).status, 400)
        self.assertEqual(self.keys(), [])

    def test_a_large_form_needs_little_memory(self) -> None:
        self.node = Node("up")
        self.addCleanup(self.node.stop)
        self.s3, piece = self.node.client(), bytes(1 << 20)

        def peak_mib() -> int:
            status = Path(f"/proc/{self.node.process.pid}/status").read_text()
            return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) >> 10

        self.put("warm", piece * 16)
        before = peak_mib()
        self.assertEqual(self.form("a").post(*[piece] * 256).outcome, "204")
        self.assertLess(peak_mib() - before, 64)
        self.assertEqual(self.head("a")["ContentLength"], 256 << 20)
