"""SayHelloInEach finds all greetings before it sends the first. Breaks 'a reply for each language as soon as it is
found'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        "for text in self.greetings(request, context):",
        "for text in list(self.greetings(request, context)):",
    ),
)
