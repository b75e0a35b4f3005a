"""Takes a timeout for an idle prefix, and resumes at the newest revision without loading its values."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/resumes_where_it_was.py",
    ("    revision = None\n    while True:\n", "    revision = None\n    was_idle = False\n    while True:\n"),
    (
        "            for at, key, value in",
        "            elif was_idle:\n"
        "                _, revision = read(url, prefix)\n"
        "            was_idle = False\n"
        "            for at, key, value in",
    ),
    (
        "        except OSError:\n",
        "        except TimeoutError:\n            was_idle = True\n        except OSError:\n",
    ),
)
