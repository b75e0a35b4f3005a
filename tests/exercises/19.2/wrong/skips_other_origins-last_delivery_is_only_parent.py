"""Break requirement 4: a post follows two concurrent posts, and names only the second."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/parents_named_by_text.py",
    (
        """\
                parents = self.held.pop(text)
                self.heads = (self.heads - parents) | {text}
""",
        """\
                del self.held[text]
                self.heads = {text}
""",
    ),
)
