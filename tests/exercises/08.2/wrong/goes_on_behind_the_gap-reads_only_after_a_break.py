"""Reads all keys again after a broken connection, but after a compaction it takes only the newest revision."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/resumes_where_it_was.py",
    (
        "            for at, key, value in",
        "            elif revision < 0:\n"
        "                _, revision = read(url, prefix)\n"
        "            for at, key, value in",
    ),
    (
        "            revision = None\n        except OSError:\n",
        "            revision = -1\n        except OSError:\n            revision = None\n",
    ),
)
