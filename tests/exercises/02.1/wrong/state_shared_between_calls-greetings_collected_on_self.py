"""SayHelloToAll collects in an attribute that all calls share, so simultaneous callers get each other's greetings.
Breaks 'for many clients at a time'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/plain_loops_in_each_method.py",
    ("everything = []", "self.everything = []"),
    (
        """\
                everything.append(self.greet(person.name, language, context))
        return HelloResponse(message=" ".join(everything))
""",
        """\
                self.everything.append(self.greet(person.name, language, context))
        return HelloResponse(message=" ".join(self.everything))
""",
    ),
)
