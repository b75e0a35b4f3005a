"""Read submitted zip and tar files through one interface, in the sandbox and without extracting them to disk."""

from __future__ import annotations

import contextlib
import tarfile
import zipfile
from collections.abc import Iterator
from typing import IO

from labsupport.files import INCIDENT_FOLDER, SAVED_TEXT_FOLDER
from labsupport.submissions.notebooks import MAX_FILE_BYTES, Defect, Unreadable, refuse_if_too_large

SUFFIXES = (".zip", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz")
SKIPPED = {
    "__MACOSX",
    ".ipynb_checkpoints",
    ".git",
    ".venv",
    "site-packages",
    "Thumbs.db",
    "desktop.ini",
    INCIDENT_FOLDER,
    SAVED_TEXT_FOLDER,
}
PACK_SIGNATURE = b"labsupport pack"  # This zip comment marks an archive that `pack` has written.
ZIP_MAGIC = b"PK\x03\x04"
ZIP_ENCRYPTED = 0x1  # This is a bit in the flags of a member.
COMPRESSED_MAGICS = (b"\x1f\x8b", b"BZh", b"\xfd7zXZ\x00")
TAR_MAGIC = b"ustar"
TAR_MAGIC_OFFSET = 257
HEADER_BYTES = TAR_MAGIC_OFFSET + len(TAR_MAGIC)


def is_archive(data: bytes) -> bool:
    """Return whether a file that starts with these bytes is a zip or tar file."""
    return data.startswith((ZIP_MAGIC, *COMPRESSED_MAGICS)) or data.startswith(TAR_MAGIC, TAR_MAGIC_OFFSET)


class Archive:
    """The regular files in a zip or tar file.

    Attributes:
        kind: "zip file" or "tar file", for messages.
        sizes: The uncompressed size of each file, by name.

    Raises:
        Unreadable: The archive is damaged.
    """

    def __init__(self, file: IO[bytes]) -> None:
        header = file.read(HEADER_BYTES)
        file.seek(0)
        self._zip: zipfile.ZipFile | None = None
        is_tar = is_archive(header) and not header.startswith(ZIP_MAGIC)
        self.kind = "tar file" if is_tar else "zip file"
        with _damage_reported(f"the file is not a readable {self.kind}", Defect.INCOMPLETE):
            if is_tar:
                self._tar = tarfile.open(fileobj=file)  # noqa: SIM115 - The caller owns the only open file.
                self._members = {member.name.removeprefix("./"): member for member in self._tar if member.isfile()}
                self.sizes = {name: member.size for name, member in self._members.items()}
            else:
                self._zip = zipfile.ZipFile(file)
                self.sizes = {entry.filename: entry.file_size for entry in self._zip.infolist() if not entry.is_dir()}

    def read(self, name: str) -> bytes:
        """Return the contents of one file.

        Raises:
            Unreadable: The file is damaged or too large.
        """
        refuse_if_too_large(self.sizes.get(name, 0))
        is_encrypted = self._zip and name in self.sizes and self._zip.getinfo(name).flag_bits & ZIP_ENCRYPTED
        defect = Defect.ENCRYPTED if is_encrypted else Defect.INCOMPLETE
        with _damage_reported(f"the file cannot be extracted from its {self.kind}", defect):
            stream = self._zip.open(name) if self._zip else self._tar.extractfile(self._members[name])
            assert stream is not None
            with stream:
                return stream.read(MAX_FILE_BYTES + 1)


@contextlib.contextmanager
def _damage_reported(what: str, defect: Defect) -> Iterator[None]:
    """Convert any error from a decompressor into `Unreadable`. Each decompressor has its own exception types."""
    try:
        yield
    except MemoryError:
        raise
    except Exception as error:
        detail = str(error).splitlines()[0] if str(error) else type(error).__name__
        raise Unreadable(f"{what} ({detail})", defect) from None
