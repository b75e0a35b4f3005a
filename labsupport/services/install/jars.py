"""Download the JAR files of the Java systems from Maven Central into the user's cache, on first use.

`jars.txt` lists each system's files with their checksums. Every start verifies them, and downloads those that are
missing or damaged. Earlier releases share the cache and trust any system's directory that exists, so a first download
collects its files in another directory, which it renames at the end.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from labsupport.environment import downloads, program_cache
from labsupport.environment.failures import download_failure
from labsupport.environment.installing import StatusLine
from labsupport.errors import SetupError
from labsupport.processes import cancellation
from labsupport.services.install.pins import Pin

MAVEN_CENTRAL = "https://repo.maven.apache.org/maven2"
# This environment variable can hold the URL of a Maven mirror, for machines that cannot reach Maven Central.
REPOSITORY = "LAB_MAVEN_URL"
LOCK = Path(__file__).with_name("jars.txt")
REGENERATE = ".venv/bin/python -m tests.support.lock_jars"


def repository() -> str:
    """Return the address of Maven Central, or of the user's mirror."""
    return (os.environ.get(REPOSITORY) or MAVEN_CENTRAL).rstrip("/")


def cache() -> Path:
    """Return the cache directory for downloaded files and for the JVM's class data sharing archives."""
    return program_cache.user_cache()


def place_of(pin: Pin) -> Path:
    """Return the directory of a system's JAR files. It exists only after the download is complete."""
    return cache() / "jars" / f"{pin.system}-{pin.version}"


def is_installed(pin: Pin) -> bool:
    """Return whether all of a system's JAR files are in the cache and intact."""
    return not downloads.missing(downloads.read_lock(LOCK, pin.system), place_of(pin))


def class_path(pin: Pin, *coordinates: str) -> list[Path]:
    """Return the JAR files of a system, downloading them first if necessary.

    Args:
        pin: the system and its version.
        coordinates: its Maven artifacts as "group:artifact:version", which the list must contain.

    Raises:
        SetupError: the files cannot be downloaded.
    """
    files = downloads.read_lock(LOCK, pin.system)
    for coordinate in coordinates:
        _, artifact, version = coordinate.split(":")
        if not any(file.path.endswith(f"/{artifact}-{version}.jar") for file in files):
            raise SetupError(
                f"{LOCK.name} does not list {coordinate}.",
                cause=f"the artifacts of {pin.title} have changed since the list was generated",
                do=f"run: {REGENERATE}",
            )
    place = place_of(pin)
    if not is_installed(pin):
        try:
            _download(pin.title, files, place)
        except OSError as error:
            raise download_failure(error, cache(), f"The JAR files of {pin.title}", REPOSITORY) from error
    return [place / file.path for file in files]


def _download(title: str, files: list[downloads.LockedFile], place: Path) -> None:
    place.parent.mkdir(parents=True, exist_ok=True)
    partial = place.with_name(f"{place.name}.partial")
    waiting = "waiting for another process that is downloading it"
    with (
        StatusLine(f"{title}, from Maven Central") as line,
        cancellation.locked(place.with_name(f"{place.name}.lock"), on_busy=lambda: line.phase(waiting)),
    ):
        if not place.is_dir():
            downloads.save(repository(), files, partial, line)
        if place.is_dir():  # An earlier release takes no lock, and may have created it in the meantime.
            downloads.save(repository(), files, place, line)
            shutil.rmtree(partial, ignore_errors=True)
        else:
            partial.rename(place)
