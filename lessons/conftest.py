"""Make `pytest lessons` run the tests of your answers, which are in test_exercises.py."""

from labsupport.notebook_tests.exercises import pytest_collection_modifyitems  # noqa: F401

# These examples run only if you name them, as in `pytest lessons/examples`.
collect_ignore = ["examples", "tour/test_with_testbook.py"]
