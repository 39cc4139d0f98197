"""Real nodes for the tests, and the credentials with which clients reach them."""

import atexit
import base64
import functools
import http.client
import json
import os
import runpy
import subprocess
import tempfile
import time
import unittest
import zlib
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit
from urllib.request import urlopen
from xml.etree import ElementTree

import boto3
import botocore.auth
import botocore.credentials
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError

TESTS = Path(__file__).resolve().parent
ROOT = TESTS.parents[3]
ALTHING = os.environ["ALTHING_BINARY"]
NEWEST = Path(os.environ["NEWEST_CLIENTS"])
PHOTO = (ROOT / "docs/pictures/house.png").read_bytes()
HOME = tempfile.TemporaryDirectory(prefix="althing-s3-")
atexit.register(HOME.cleanup)

# No client may find the developer's own credentials, endpoints, proxies or nodes.
for variable in set(os.environ) - {"PATH", "LD_LIBRARY_PATH", "NODE_PATH"}:
    del os.environ[variable]
os.environ.update(HOME=HOME.name, LC_ALL="C.UTF-8", AWS_EC2_METADATA_DISABLED="true")
runpy.run_path(str(TESTS / "resolver/sitecustomize.py"))

# For tests that expect an error which boto3 would retry.
ONCE = Config(retries={"total_max_attempts": 1})
# Without this, boto3 signs links and forms with version 2.
V4 = Config(signature_version="s3v4")
# The name `Grüße.pdf` in a header: in the form of RFC 8187, or in UTF-8 that is read as Latin-1.
GREETINGS = "UTF-8''Gr%C3%BC%C3%9Fe.pdf|" + "Grüße.pdf".encode().decode("latin-1")


def folder() -> Path:
    return Path(tempfile.mkdtemp(dir=HOME.name))


def run(*command: str | Path, **env: str) -> subprocess.CompletedProcess[str]:
    ran = subprocess.run(
        command, env=os.environ | env, capture_output=True, text=True, timeout=120, check=False
    )
    assert ran.returncode == 0, f"{command}\n{ran.stdout}\n{ran.stderr}"
    return ran


def until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    pause = 0.05
    while not condition():
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(pause)
        pause = min(pause * 1.2, 0.5)


def crc32(data: bytes) -> str:
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def outcome(self) -> str:
        """The code of an error, else the status."""
        is_error = self.status >= 400 and self.body
        code = ElementTree.fromstring(self.body).findtext("Code") if is_error else None
        return code or str(self.status)


def fetch(method: str, url: str, body: Any = None, headers: dict[str, str] | None = None) -> Answer:
    """One request over HTTP/1.1, with nothing added."""
    host = urlsplit(url).netloc
    with closing(http.client.HTTPConnection(host, timeout=120)) as connection:
        # A node may answer before it has read the whole body.
        with suppress(BrokenPipeError, ConnectionResetError):
            connection.request(method, url.removeprefix(f"http://{host}"), body, headers or {})
        answer = connection.getresponse()
        return Answer(answer.status, answer.headers, answer.read())


class Form(NamedTuple):
    url: str
    fields: dict[str, str]

    def having(self, fields: dict[str, str]) -> "Form":
        return Form(self.url, self.fields | fields)

    def post(self, *file: bytes, name: str = "a.txt", **headers: str) -> Answer:
        """Sends the form as a browser does. The file may come in pieces."""
        boundary = os.urandom(12).hex()
        begin = f"--{boundary}\r\nContent-Disposition: form-data; name="
        head = "".join(f'{begin}"{it}"\r\n\r\n{value}\r\n' for it, value in self.fields.items())
        head += f'{begin}"file"; filename="{name}"\r\nContent-Type: text/plain\r\n\r\n'
        body = [head.encode(), *file, f"\r\n--{boundary}--\r\n".encode()]
        headers["content-type"] = f"multipart/form-data; boundary={boundary}"
        headers["content-length"] = str(sum(map(len, body)))
        return fetch("POST", self.url, body, headers)


def transform(name: str, **fields: Any) -> dict[str, Any]:
    return {"name": name, "image": f"file://{ROOT}/target/transforms/{name}.wasm", **fields}


ZIPPED = [transform("gzip", trigger="on-write"), transform("gunzip")]
RESIZE = transform(
    "resize",
    args={"width": "64", "height": "64"},
    resources={"max_memory_pages": 4096, "fuel_limit": 50_000_000_000},
)


class Credentials(NamedTuple):
    access: str
    secret: str

    def env(self) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": self.access, "AWS_SECRET_ACCESS_KEY": self.secret}


class Node:
    """A process of `althing up` or `althing join`. It ends with the tests."""

    def __init__(self, *command: str, home: str = "", **settings: str) -> None:
        self.home = Path(home) if home else folder()
        self.data = self.home / "data"
        self.env = {
            "HOME": str(self.home),
            "ALTHING_DATA": str(self.data),
            "ALTHING_CACHE": str(ROOT / "target"),
            "ALTHING_NODE_BACKGROUND_NICENESS": "0",
        }
        settings = {"s3_listen": "127.0.0.1:0", "log": "off"} | settings
        env = self.env | {f"ALTHING_{name.upper()}": value for name, value in settings.items()}
        listen = ["--listen", "127.0.0.1:0", "--peers", "127.0.0.1:0"]
        self.process = subprocess.Popen(
            [ALTHING, "--json", *command, *listen], env=os.environ | env, stdout=subprocess.PIPE
        )
        atexit.register(self.stop)
        assert self.process.stdout
        # A node prints its first line once it serves.
        welcome = json.loads(self.process.stdout.readline())
        self.address = (self.data / "address").read_text().strip()
        self.endpoint: str = welcome.get("s3", f"http://{settings['s3_listen']}")
        self.secure = self.endpoint.replace("http:", "https:")

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
        assert self.process.stdout
        self.process.stdout.close()

    def althing(self, *args: str | Path) -> Any:
        return json.loads(run(ALTHING, "--json", *args, **self.env).stdout)

    def token(self, name: str, *args: str) -> Credentials:
        made = self.althing("token", "new", name, "--s3", *args)
        return Credentials(made["access_key"], made["secret_key"])

    @functools.cached_property
    def operator(self) -> Credentials:
        return self.token("operator", "--role", "operator")

    @functools.cached_property
    def authority(self) -> str:
        """The file with the certificate that vouches for a node with TLS."""
        file = self.home / "authority.pem"
        with urlopen(f"{self.address}/v1/certificate") as answer:
            file.write_bytes(answer.read())
        return str(file)

    def named(self, host: str) -> str:
        return self.endpoint.replace("127.0.0.1", host)

    def policy(self, bucket: str, *transforms: dict[str, Any], **fields: Any) -> None:
        file = self.home / "policy.yaml"
        file.write_text(json.dumps({"transform": transforms, **fields}))
        self.althing("policy", "set", f"/{bucket}", file)

    def client(self, credentials: Credentials | None = None, **options: Any) -> Any:
        access, secret = credentials or self.operator
        options.setdefault("endpoint_url", self.endpoint)
        return boto3.client("s3", aws_access_key_id=access, aws_secret_access_key=secret, **options)

    def chunks(self) -> list[Path]:
        return list(self.data.glob("capsules/chunks/*/*"))


@functools.cache
def shared() -> Node:
    """Beyond loopback, the port takes TLS too."""
    return Node("up", s3_listen="0.0.0.0:0")


class Case(unittest.TestCase):
    """Each test has a bucket of its own on the shared node."""

    def setUp(self) -> None:
        self.node = shared()
        self.s3 = self.node.client()
        self.bucket = f"b{os.urandom(6).hex()}"
        self.s3.create_bucket(Bucket=self.bucket)

    def client_as(self, role: str) -> Any:
        return self.node.client(self.node.token(f"t{os.urandom(6).hex()}", "--role", role))

    def at(self, key: str) -> dict[str, str]:
        return {"Bucket": self.bucket, "Key": key}

    def put(self, key: str, body: bytes = b"bytes", **options: Any) -> Any:
        return self.s3.put_object(**self.at(key) | options, Body=body)

    def get(self, key: str, **options: Any) -> bytes:
        return bytes(self.s3.get_object(**self.at(key) | options)["Body"].read())

    def head(self, key: str, **options: Any) -> Any:
        return self.s3.head_object(**self.at(key) | options)

    def tags(self, key: str, **options: Any) -> dict[str, str]:
        found = self.s3.get_object_tagging(**self.at(key) | options)["TagSet"]
        return {tag["Key"]: tag["Value"] for tag in found}

    def versioning(self, status: str) -> None:
        self.s3.put_bucket_versioning(
            Bucket=self.bucket, VersioningConfiguration={"Status": status}
        )

    def one_part(self, key: str, body: bytes, **options: Any) -> dict[str, Any]:
        """Begins an upload and sends a part. Gives the arguments that complete the upload."""
        begun = self.s3.create_multipart_upload(**self.at(key) | options)
        upload = {name: begun[name] for name in ("Bucket", "Key", "UploadId")}
        sent = self.s3.upload_part(**upload, PartNumber=1, Body=body)
        part = {"PartNumber": 1, "ETag": sent["ETag"]}
        if "ChecksumAlgorithm" in options:
            part["ChecksumCRC32"] = sent["ChecksumCRC32"]
        return upload | {"MultipartUpload": {"Parts": [part]}}

    def form(
        self, key: str, fields: dict[str, str] | None = None, *conditions: Any, **options: Any
    ) -> "Form":
        """A signed form, whose policy allows its `fields`."""
        allowed = [{name: value} for name, value in (fields or {}).items()]
        signed = self.node.client(config=V4).generate_presigned_post(
            self.bucket, key, fields, [*allowed, *conditions], **options
        )
        return Form(signed["url"], signed["fields"])

    def link(self, function: str, key: str, **options: Any) -> str:
        signer = self.node.client(config=V4)
        return str(signer.generate_presigned_url(function, self.at(key) | options))

    def request(
        self, method: str, rest: str, body: bytes = b"", headers: dict[str, str] | None = None
    ) -> Answer:
        """A signed request that no SDK would send. `rest` follows the name of the bucket."""
        request = AWSRequest(method, f"{self.node.endpoint}/{self.bucket}{rest}", headers, body)
        credentials = botocore.credentials.Credentials(*self.node.operator)
        botocore.auth.S3SigV4Auth(credentials, "s3", "us-east-1").add_auth(request)
        return fetch(method, request.url, body, dict(request.headers))

    def aws(self, *args: str | Path, **env: str) -> str:
        usual = {"AWS_ENDPOINT_URL": self.node.endpoint, "PYTHONPATH": str(TESTS / "resolver")}
        usual |= {"PYTHONDONTWRITEBYTECODE": "1"} | self.credentials().env()
        return self.call(NEWEST / "aws", *args, **usual | env)

    def credentials(self) -> Credentials:
        """The credentials of the programs that a test starts."""
        return self.node.operator

    def call(self, *command: str | Path, **env: str) -> str:
        ran = run(*command, **self.credentials().env() | env)
        # These clients hide a failed attempt behind a retry.
        self.assertNotRegex(ran.stderr, "ERROR|MD5|[Rr]etrying")
        return ran.stdout + ran.stderr

    def keys(self) -> list[str]:
        return [
            item["Key"] for item in self.s3.list_objects_v2(Bucket=self.bucket).get("Contents", [])
        ]

    @contextmanager
    def refused(self, *codes: str, saying: str = "") -> Iterator[None]:
        with self.assertRaises(ClientError) as caught:
            yield
        self.assertIn(caught.exception.response["Error"]["Code"], codes, caught.exception)
        self.assertIn(saying, str(caught.exception))
