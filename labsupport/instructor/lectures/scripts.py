"""Supply reveal.js and MathJax as data URLs, so that a deck is one file that needs no network."""

from __future__ import annotations

import base64
import sys
from collections.abc import Sequence

from labsupport.environment import program_cache
from labsupport.instructor import npm

REVEAL = npm.Package("reveal.js", "5.2.1", "359b575dd51bbda32f89b2fd4c7dc46ad7389a805572158916c29252f7a27333")
MATHJAX = npm.Package("mathjax", "3.2.2", "1b9c0a1c44df864e915690558e72adb9cc5203360daefd385084ced3b6c64c09")
FILES = {
    REVEAL: ("dist/reveal.css", "dist/reveal.js", "plugin/notes/notes.js"),
    MATHJAX: ("es5/tex-svg-full.js",),
}


class Scripts:
    """The scripts of one run's decks. Each package is read once, when a deck first needs it."""

    def __init__(self) -> None:
        self._urls: dict[npm.Package, Sequence[str]] = {}

    def urls(self, package: npm.Package) -> Sequence[str]:
        """Return the URLs of a package's `FILES`. If it cannot be downloaded, warn and return those of a CDN."""
        if package not in self._urls:
            try:
                self._urls[package] = _embedded(package)
            except OSError as error:
                print(
                    f"{package.name} could not be downloaded, so these slides will load it from the internet: {error}\n"
                    "Check the network, or set npm_config_registry to a mirror, and run the command again.",
                    file=sys.stderr,
                )
                folder = f"https://unpkg.com/{package.name}@{package.version}"
                self._urls[package] = [f"{folder}/{path}" for path in FILES[package]]
        return self._urls[package]


def _embedded(package: npm.Package) -> list[str]:
    urls = []
    with package.open(program_cache.user_cache() / "slides") as archive:
        for path in FILES[package]:
            file = archive.extractfile(f"package/{path}")
            assert file is not None
            media_type = "text/css" if path.endswith(".css") else "text/javascript"
            urls.append(f"data:{media_type};charset=utf-8;base64,{base64.b64encode(file.read()).decode()}")
    return urls
