"""Check the answers in your saved notebooks with pytest and testbook. The notebook files are not changed.

In the course's folder, run one of these commands:

    python3 -m labsupport pytest lessons                         every exercise that you have started
    python3 -m labsupport pytest lessons -k tour                 the tour, or one of its tasks with -k T.3
    python3 -m labsupport pytest lessons -k 04                   one lesson, or one exercise with -k 04.1
    LAB_REQUIRED="00 01" python3 -m labsupport pytest lessons    every exercise of these lessons, started or not

These tests are generated, one for each exercise. To write testbook tests yourself, copy tour/test_with_testbook.py.
"""

from labsupport.notebook_tests.exercises import pytest_generate_tests, result, test_exercise  # noqa: F401
