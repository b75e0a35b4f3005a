"""SayHello returns only the first greeting."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        'return HelloResponse(message=" ".join(self.greetings(request, context)))',
        "return HelloResponse(message=next(self.greetings(request, context)))",
    ),
)
