"""Remove from a recorded output what must not be published: solution code, and the build machine's paths and name."""

from __future__ import annotations

import html
import re
import socket
import sys
import tempfile
from collections.abc import Collection
from pathlib import Path

import nbformat

from labsupport import locations
from labsupport.documents import conversion
from labsupport.view.run.recording import pack, unpack

MIN_DISTINCTIVE_LENGTH = 30  # A shorter line, such as `return None`, occurs in too many places to prove a leak.
NOT_SECRET = (conversion.STUB, "def ", "async def ")  # Starter code is public, and many classes share a handler's name.
WITHHELD = "This output is not shown, because it contains part of a solution."
# This matches a path from `private_directory`, which identifies the machine and the process. The group is its label.
PRIVATE_DIRECTORY = re.compile(r"(?:/tmp/)?\blab-[0-9a-f]{8}-\d+-\d+-([\w.-]+)-\w{8}\b")
# This matches the compressed data of a run viewer, which has the source and the variables of the code that ran.
PACKED = re.compile(r'(?:(?<= data-run=")|(?<= data-diagram="))([\w+/=]+)')


def solution_lines(solved: nbformat.NotebookNode, given: nbformat.NotebookNode) -> set[str]:
    """Return the distinctive lines of a notebook's solutions that do not also occur in the learners' notebook."""
    public = "\n".join(cell.source for cell in given.cells)
    regions = [region for cell in solved.cells for region in conversion.REGION.finditer(cell.source)]
    lines = {line.strip() for region in regions for line in region["solution"].splitlines()}
    distinctive = {line for line in lines if len(line) >= MIN_DISTINCTIVE_LENGTH and not line.startswith(NOT_SECRET)}
    return {line for line in distinctive if line not in public}


def without_solution(output: nbformat.NotebookNode, secret_lines: Collection[str]) -> nbformat.NotebookNode:
    """Return `output`, or a short notice in its place if it contains one of `secret_lines`."""
    texts = [output.get("text", ""), *output.get("traceback", []), *map(str, output.get("data", {}).values())]
    content = html.unescape("\n".join(texts))
    functions = [function for packed in PACKED.findall(content) for function in unpack(packed).get("functions", [])]
    content += "".join(f"\n{line}" for function in functions for line in function["lines"])
    if any(line in content for line in secret_lines):
        return nbformat.v4.new_output("stream", name="stdout", text=f"{WITHHELD}\n")
    return output


def without_machine_names(output: nbformat.NotebookNode, folder: Path) -> nbformat.NotebookNode:
    """Return `output` with neutral names in place of this machine's paths and host name.

    Args:
        output: One output of a cell.
        folder: The folder in which the notebook ran.
    """
    neutral = {
        str(folder): "lessons",
        sys.executable: "python3",
        sys.prefix: ".venv",
        sys.base_prefix: "/usr",
        str(locations.COURSE): locations.DEFAULT_FOLDER,
        str(Path.home()): "~",
        str(Path(tempfile.gettempdir()).resolve()): "/tmp",
    }
    paths = "|".join(re.escape(path) for path in sorted(neutral, key=len, reverse=True) if path != "/")
    # A path must not match inside a longer one, such as the znode /app/data when the home directory is /data.
    path_pattern = re.compile(rf"(?<![\w.<-])(?:{paths})(?![\w-])")
    # A host name may be an ordinary word, so it is replaced only where it is part of an address.
    host_pattern = re.compile(rf"(?:(?<=@)|(?<=//)){re.escape(socket.gethostname())}(?![\w-])")

    def redact_text(text: str) -> str:
        text = path_pattern.sub(lambda found: neutral[found[0]], text)
        return PRIVATE_DIRECTORY.sub(r"\1", host_pattern.sub("localhost", text))

    def redact(value: object) -> object:
        if isinstance(value, str):
            parts = PACKED.split(value)
            return "".join(
                pack(redact(unpack(part))) if index % 2 else redact_text(part) for index, part in enumerate(parts)
            )
        if isinstance(value, list):
            return [redact(item) for item in value]
        if isinstance(value, dict):
            # Base64 data can contain anything that looks like a path.
            return {key: item if key in ("image/png", "image/jpeg") else redact(item) for key, item in value.items()}
        return value

    return nbformat.from_dict(redact(output))
