"""Chat sends a reply for each language, not one for each request. Breaks 'Chat in a reply to each request'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        "yield self.SayHello(request, context)",
        "yield from self.SayHelloInEach(request, context)",
    ),
)
