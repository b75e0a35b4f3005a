from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/2.py",
    (
        """\
        if self.open.pop(message.id, None) is None:
            return
""",
        """\
        self.open.pop(message.id, None)
""",
    ),
    (
        """\
            self.counts = {word: count for part in self.results for word, count in part.items()}
""",
        """\
            self.counts = {}
            for part in self.results:
                for word, count in part.items():
                    self.counts[word] = self.counts.get(word, 0) + count
""",
    ),
)
