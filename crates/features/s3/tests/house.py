"""Real nodes for the tests, and the credentials with which clients reach them."""

import atexit
import functools
import json
import os
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

ROOT = Path(__file__).resolve().parents[4]
ALTHING = os.environ["ALTHING_BINARY"]
PHOTO = (ROOT / "docs/house.png").read_bytes()
HOME = tempfile.TemporaryDirectory(prefix="althing-s3-")
atexit.register(HOME.cleanup)

# No client may find the developer's own credentials, endpoints, proxies or nodes.
for variable in set(os.environ) - {"PATH", "LD_LIBRARY_PATH"}:
    del os.environ[variable]
os.environ.update(HOME=HOME.name, LC_ALL="C.UTF-8", AWS_EC2_METADATA_DISABLED="true")

# For tests that expect an error which boto3 would retry.
ONCE = Config(retries={"total_max_attempts": 1})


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
    while not condition():
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.05)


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


class Node:
    """A process of `althing up` or `althing join`. It ends with the tests."""

    def __init__(self, *command: str, **settings: str) -> None:
        self.home = folder()
        self.data = self.home / "data"
        self.env = {"HOME": str(self.home), "ALTHING_DATA": str(self.data)}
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

    def stop(self) -> None:
        self.process.kill()
        self.process.communicate()

    def althing(self, *args: str | Path) -> Any:
        return json.loads(run(ALTHING, "--json", *args, **self.env).stdout)

    def token(self, name: str, *args: str) -> Credentials:
        made = self.althing("token", "new", name, "--s3", *args)
        return Credentials(made["access_key"], made["secret_key"])

    @functools.cached_property
    def operator(self) -> Credentials:
        return self.token("operator", "--role", "operator")

    def policy(self, bucket: str, *transforms: dict[str, Any]) -> None:
        file = self.home / "policy.yaml"
        file.write_text(json.dumps({"transform": transforms}))
        self.althing("policy", "set", f"/{bucket}", file)

    def client(self, credentials: Credentials | None = None, **options: Any) -> Any:
        access, secret = credentials or self.operator
        options.setdefault("endpoint_url", self.endpoint)
        return boto3.client("s3", aws_access_key_id=access, aws_secret_access_key=secret, **options)

    def chunks(self) -> list[Path]:
        return list(self.data.glob("capsules/chunks/*/*"))


@functools.cache
def shared() -> Node:
    return Node("up")


class Case(unittest.TestCase):
    """Each test has a bucket of its own on the shared node."""

    def setUp(self) -> None:
        self.node = shared()
        self.s3 = self.node.client()
        self.bucket = f"b{os.urandom(6).hex()}"
        self.s3.create_bucket(Bucket=self.bucket)

    def at(self, key: str) -> dict[str, str]:
        return {"Bucket": self.bucket, "Key": key}

    def put(self, key: str, body: bytes = b"bytes", **options: Any) -> Any:
        return self.s3.put_object(**self.at(key) | options, Body=body)

    def get(self, key: str, **options: Any) -> bytes:
        return bytes(self.s3.get_object(**self.at(key) | options)["Body"].read())

    def keys(self) -> list[str]:
        return [
            item["Key"] for item in self.s3.list_objects_v2(Bucket=self.bucket).get("Contents", [])
        ]

    @contextmanager
    def refused(self, code: str) -> Iterator[None]:
        with self.assertRaises(ClientError) as caught:
            yield
        self.assertEqual(caught.exception.response["Error"]["Code"], code, caught.exception)
