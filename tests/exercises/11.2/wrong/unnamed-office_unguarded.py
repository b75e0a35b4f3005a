"""An overtaken recovery still takes office and commits."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(), "exercises/11.2/right/remembers_to_whom.py", ("if self.promised == epoch:", "if self.promised >= epoch:")
)
