"""Generate the API reference from the docstrings of the public API.

Run ``.venv/bin/python -m labsupport.instructor.api_reference`` after changing a public docstring or signature.

`contents` lists the public names, `entries` reads their documentation from the source, and `pages` writes it as
Markdown.
"""
