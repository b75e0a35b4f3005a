"""Chat reads the whole stream before it answers. Breaks 'a reply to each request as it comes'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        """\
    def Chat(self, requests, context):
        for request in requests:
""",
        """\
    def Chat(self, requests, context):
        for request in list(requests):
""",
    ),
)
