"""Keeps in memory what libraries would read from files, and miss without a word."""

import io
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any


def provide() -> None:
    """Serves the libraries that are loaded. Called once, when the component is built."""
    if "dateutil.tz" in sys.modules:
        _provide_zones(sys.modules["dateutil.tz"])
    if "importlib.metadata" in sys.modules:
        _provide_metadata(sys.modules["importlib.metadata"])


def _provide_zones(tz: Any) -> None:
    """Without its files, ``dateutil.tz.gettz`` takes each zone for unknown, and gives ``None``."""
    zones = _zones_of_dateutil(Path(tz.__file__).parent.parent)
    search_files = tz.gettz.nocache

    def search(name: str | None = None) -> Any:
        key = name.removeprefix(":").replace(" ", "_") if isinstance(name, str) else ""
        if key in zones:
            return tz.tzfile(io.BytesIO(zones[key]), filename=key)
        return search_files(name)

    tz.gettz.nocache = search


def _zones_of_dateutil(package: Path) -> dict[str, bytes]:
    # The versions that bring this archive would misread the compact files of `tzdata`.
    archive = package / "zoneinfo/dateutil-zoneinfo.tar.gz"
    if not archive.is_file():
        from althing import _zones

        return _zones.by_name()

    import gzip
    import tarfile

    zones: dict[str, bytes] = {}
    # Many zones have two names or more.
    kept: dict[bytes, bytes] = {}
    # A link leads backwards, and each such step in a compressed file would unpack it again.
    with tarfile.open(fileobj=io.BytesIO(gzip.decompress(archive.read_bytes()))) as files:
        for member in files:
            file = files.extractfile(member)
            if file and (data := file.read()).startswith(b"TZif"):
                zones[member.name] = kept.setdefault(data, data)
    return zones


def _provide_metadata(metadata: Any) -> None:
    """Libraries find their version and their plugins through ``importlib.metadata``."""

    class Kept(metadata.Distribution):  # type: ignore[misc]
        def __init__(self, installed: Any) -> None:
            self.key = metadata.Prepared.normalize(installed.name)
            self._files = {
                # The rest is mostly the library's README, and parsing it would cost fuel.
                "METADATA": f"Name: {installed.name}\nVersion: {installed.version}\n",
                "entry_points.txt": installed.read_text("entry_points.txt"),
            }

        def read_text(self, filename: str) -> str | None:
            return self._files.get(filename)

        def locate_file(self, path: str) -> Path:
            return Path(path)

    kept = [Kept(installed) for installed in metadata.distributions()]

    class Finder:
        def find_spec(self, name: str, path: object = None, target: object = None) -> None:
            """Has no modules."""

        def find_distributions(self, context: Any) -> Iterator[Kept]:
            key = context.name and metadata.Prepared.normalize(context.name)
            return (each for each in kept if key in (None, each.key))

    sys.meta_path.append(Finder())
