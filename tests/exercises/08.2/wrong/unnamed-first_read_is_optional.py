"""If its first read fails, it watches from the present and never loads the existing keys."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/resumes_where_it_was.py",
    (
        """\
        except OSError:
""",
        """\
        except OSError:
            if revision is None and not table:
                revision = -1
""",
    ),
)
