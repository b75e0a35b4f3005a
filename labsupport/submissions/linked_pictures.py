"""Attach the pictures that ``pack`` has put beside a notebook to the cells that link to them.

The review then treats them like pasted ones, so two answers that differ only in a picture are not taken for the same.
"""

from __future__ import annotations

import base64
import dataclasses
import hashlib
import posixpath
from collections.abc import Mapping

from labsupport.documents import links
from labsupport.submissions.notebooks import Cell, Document

PICTURE_TYPES = (".png", ".jpg", ".jpeg", ".gif", ".svg", ".webp", ".avif", ".bmp", ".heic", ".tif", ".tiff")
MAX_PICTURE_BYTES = 20_000_000  # This is the limit for all pictures of one submission together.


def attached(document: Document, folder: str, pictures: Mapping[str, bytes]) -> tuple[Document, bytes]:
    """Return a notebook with its linked pictures as attachments, and their digests, which are empty without any.

    Args:
        folder: The notebook's folder in its archive.
        pictures: The archive's pictures by their paths.
    """
    encoded: dict[str, str] = {}  # Many cells may link to one picture.
    changed: dict[int, Cell] = {}
    for cell in document.in_order if pictures else ():
        attachments = dict(cell.attachments)
        for link in links.linked(cell.source) if cell.kind == "markdown" else ():
            path = posixpath.normpath(posixpath.join(folder, link))
            if path in pictures:
                encoded[path] = encoded.get(path) or base64.b64encode(pictures[path]).decode()
                attachments[link] = encoded[path]
                changed[id(cell)] = dataclasses.replace(cell, attachments=tuple(attachments.items()))
    # Both sequences hold the same objects, which the grader tells apart by their identity.
    prose = tuple(changed.get(id(cell), cell) for cell in document.prose)
    in_order = tuple(changed.get(id(cell), cell) for cell in document.in_order)
    digests = b"".join(hashlib.sha256(pictures[path]).digest() for path in encoded)
    return document._replace(prose=prose, in_order=in_order), digests
