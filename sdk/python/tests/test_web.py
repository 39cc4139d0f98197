"""HTTP requests to an extension."""

import json
import os
import unittest
from unittest.mock import patch

from althing import build
from althing.extension import Error, Extension, Limits
from althing.extension.testing import MockHost
from althing.extension.web import Request, Response


class App(Extension):
    count = 0

    def init(self) -> None:
        self.count = 10

    def on_request(self, request: Request) -> Response | None:
        self.count += 1
        match request.path:
            case "/count":
                return Response.text(f"{self.count} {self.client.config.settings['unit']}")
            case "/sender":
                return Response.json([request.visitor, request.hook])
            case "/text":
                return Response.text(request.text())
            case "/json":
                return Response.json(request.json())
            case "/form":
                return Response.text(request.form()["name"])
            case "/wrong":
                return "text"  # type: ignore[return-value]
        return None


class Requests(unittest.TestCase):
    def test_target_and_headers_are_parsed(self) -> None:
        request = Request("GET", "/a+b%20c?a=x+y%2B=?&a=2&&b&%C3%A4=%ff%zz%", {"X-Tag": "t"})
        self.assertEqual(request.path, "/a+b c")
        self.assertEqual(request.query, {"a": "x y+=?", "b": "", "ä": "\ufffd%zz%"})
        self.assertEqual(request.query.get_all("a"), ["x y+=?", "2"])
        self.assertEqual(request.headers["x-TAG"], "t")

    def test_the_sender_is_either_a_visitor_or_a_webhook(self) -> None:
        host = MockHost()
        person = host.request(App, "GET", "/sender", visitor="Zoë+%41")
        self.assertEqual(json.loads(person.body), ["Zoë+%41", None])
        hook = host.request(App, "GET", "/sender", hook="Tür", headers={"Althing-Visitor": "ann"})
        self.assertEqual(json.loads(hook.body), [None, "Tür"])

    def test_bodies_are_parsed_and_malformed_ones_answer_400(self) -> None:
        host = MockHost()
        self.assertEqual(host.request(App, "PUT", "/json", json=[1]).body, b"[1]")
        self.assertEqual(host.request(App, "PUT", "/form", form={"name": "a &b"}).body, b"a &b")
        self.assertEqual(host.request(App, "PUT", "/json", body="\ufeff[1]".encode()).body, b"[1]")
        malformed = [("/text", b"\xff"), ("/json", b"{"), ("/form", b"a=1"), ("/form", b"name=%FC")]
        for path, body in malformed:
            self.assertEqual(host.request(App, "PUT", path, body=body).status, 400, path)
        multipart = {"content-type": "multipart/form-data"}
        refused = host.request(App, "PUT", "/form", headers=multipart, body=b"name=a")
        self.assertEqual(refused.status, 400)

    def test_each_request_gets_a_fresh_instance_with_settings_and_no_init(self) -> None:
        host = MockHost(settings={"unit": "visit"})
        host.request(App, "GET", "/count")
        self.assertEqual(host.request(App, "GET", "/count").body, b"1 visit")

    def test_no_result_answers_404_and_a_wrong_result_raises(self) -> None:
        self.assertEqual(MockHost().request(App, "GET", "/other").status, 404)
        self.assertRaises(TypeError, MockHost().request, App, "GET", "/wrong")
        self.assertRaises(ValueError, Response, status=70_000)

    def test_a_response_names_a_stored_file(self) -> None:
        self.assertEqual(Response.file("/ä 1%").headers, {"althing-file": "/%C3%A4%201%25"})

    def test_a_redirect_cannot_add_headers(self) -> None:
        self.assertEqual(Response.redirect("/ä%20?\r\n").headers, {"location": "/%C3%A4%20?%0D%0A"})

    def test_the_mock_enforces_the_limits_on_bodies(self) -> None:
        host = MockHost(limits=Limits(payload_bytes_max=4, reply_bytes_max=3))
        for body, limit in [(b"1234", "reply_bytes_max"), (b"12345", "payload_bytes_max")]:
            with self.assertRaisesRegex(Error, limit):
                host.request(App, "PUT", "/text", body=body)

    def test_only_a_project_with_http_gets_the_world_app(self) -> None:
        for value, world in [("1", "app"), ("0", "extension")]:
            with patch.dict(os.environ, ALTHING_BUILD_APP=value):
                self.assertEqual(build._target(App)[1], world)
