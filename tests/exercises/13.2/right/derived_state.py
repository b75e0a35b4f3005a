"""Remembers only the job, the answers and the times; the tasks are worked out anew at each question, reduces with
negative ids."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task

REDUCES = (-1, -2, -3)


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.answers, self.given = None, {}, {}

    def missing(self):
        texts = self.job.texts
        maps = [Task(number, "map", text) for number, text in enumerate(texts) if number not in self.answers]
        return maps or [
            Task(number, "reduce", [self.answers[text][part] for text in range(len(texts))])
            for part, number in enumerate(REDUCES)
            if number not in self.answers
        ]

    def on_count(self, message, sender, ctx):
        self.job = message

    def on_free(self, message, sender, ctx):
        if self.job is None:
            return
        missing = self.missing()
        if not missing:
            ctx.send(sender, Leave())
        for task in reversed(missing):
            if ctx.now() > self.given.get(task.id, float("-inf")) + 2:
                self.given[task.id] = ctx.now()
                ctx.send(sender, task)
                break

    def on_done(self, message, sender, ctx):
        if message.id in self.answers:
            return
        self.answers[message.id] = message.data
        if not self.missing():
            counts = {word: n for number in REDUCES for word, n in self.answers[number].items()}
            ctx.reply(self.job, Counted(counts))
