"""Download the pinned npm packages from which the website and the slides take their scripts."""

from __future__ import annotations

import dataclasses
import os
import tarfile
from pathlib import Path

from labsupport.environment import downloads, uv_settings
from labsupport.files import write_atomically

DEFAULT_REGISTRY = "https://registry.npmjs.org"


def registry() -> str:
    """Return the address of the npm registry, or of the mirror that the environment names."""
    return (os.environ.get("npm_config_registry") or DEFAULT_REGISTRY).rstrip("/")  # noqa: SIM112 (npm's spelling)


@dataclasses.dataclass(frozen=True)
class Package:
    """One version of an npm package, with the digest of its archive."""

    name: str
    version: str
    sha256: str

    def open(self, cache: Path) -> tarfile.TarFile:
        """Open the package's archive, after downloading it unless it is intact in the folder `cache`.

        Raises:
            DownloadError: The download failed or was corrupt.
        """
        file = downloads.LockedFile(f"{self.name}-{self.version}.tgz", self.sha256)
        if downloads.missing([file], cache):
            downloader = downloads.Downloader(uv_settings.proxies(registry()))
            data = downloader.read(f"{registry()}/{self.name}/-/{file.path}", self.sha256)
            cache.mkdir(parents=True, exist_ok=True)
            write_atomically(cache / file.path, data)
        return tarfile.open(cache / file.path)
