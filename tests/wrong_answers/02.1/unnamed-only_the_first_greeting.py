"""SayHello returns only the first greeting."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/02.1/one_shared_generator.py",
    (
        'return HelloResponse(message=" ".join(self.greetings(request, context)))',
        "return HelloResponse(message=next(self.greetings(request, context)))",
    ),
)
