"""Chat reads the whole stream before it answers. Breaks 'a reply to each request as it comes'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/02.1/one_shared_generator.py",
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
