"""Move the scripts that outputs repeat, such as the diagram player, into files that a browser loads only once."""

from __future__ import annotations

import hashlib
import re
from pathlib import Path

INLINE_SCRIPT = re.compile(r"<script>(.*?)</script>", re.DOTALL)


class SharedScripts:
    """A folder of script files, whose contents Sphinx copies to the site's _static folder.

    Args:
        folder: The folder to create.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir()

    def extract(self, markup: str, root: str) -> str:
        """Save each inline script of `markup` as a file, and return HTML that loads those files instead.

        Args:
            markup: The HTML of one output.
            root: The relative URL of the site's root, as seen from the page that shows the output, such as "../".
        """

        def save(script: re.Match[str]) -> str:
            name = f"output-{hashlib.sha256(script[1].encode()).hexdigest()[:12]}.js"
            (self.folder / name).write_text(script[1], "utf-8")
            return f'<script src="{root}_static/{name}"></script>'

        return INLINE_SCRIPT.sub(save, markup)
