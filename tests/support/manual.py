"""Read the manual's pages, and the commands that they print."""

import re
import shlex
from pathlib import Path

from labsupport.environment import ROOT

DOCS = ROOT / "docs"
PAGES = [ROOT / "README.md", *sorted(DOCS.glob("*.md"))]
PROGRAM = ["python3", "-m", "labsupport"]
CODE_BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)


def code_blocks(page: Path, language: str = "") -> list[str]:
    """Return a page's code blocks in one language. Shell commands name no language."""
    return [code for tag, code in CODE_BLOCK.findall(page.read_text("utf-8")) if tag == language]


def code_lines(page: Path, language: str = "") -> list[str]:
    """Return the lines of `code_blocks`."""
    return [line for code in code_blocks(page, language) for line in code.splitlines()]


def commands(page: Path) -> list[list[str]]:
    """Return the words of each shell command in a guide, in order."""
    return [shlex.split(line, comments=True) for line in code_lines(page)]
