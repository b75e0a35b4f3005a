"""Build the book: a landing page, the recorded lessons, the glossary and the manual, rendered by Sphinx and myst-nb.

The pages have the same relative paths as their sources in the course, so the links between them need only a new suffix.
"""

from labsupport.instructor.site.book.builder import build

__all__ = ["build"]
