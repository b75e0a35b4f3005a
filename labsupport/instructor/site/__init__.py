"""Build the course as one static site: a book with recorded outputs, and an edition that runs in the browser.

The book uses Sphinx, myst-nb and Furo. Its landing page is in `book/templates`, and its styles are in `book/static`.
`book.wording` and `lite.wording` adapt the lessons' text to each edition, and `scenes` scripts the live experiments.
"""
