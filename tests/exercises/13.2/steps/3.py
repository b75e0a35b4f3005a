from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import (
    Count, Counted, Done, Free, Leave, Task)

class Coordinator(Node):
    """Run one word-count job by assigning map and reduce tasks to the workers."""

    def on_start(self, ctx):
        self.last_task_id = 0
        self.unfinished = {}  # This maps a task's ID to the Task, until its result arrives.
        self.deadlines = {}  # This maps an assigned task's ID to the time when it is overdue.
        self.job_finished = False

    def start_step(self, step, inputs):
        """Begin the step "map" or "reduce", with one task for each input."""
        self.step = step
        self.results = []
        for data in inputs:
            # IDs are never reused, so a late map result cannot be mistaken for a reduce result.
            self.last_task_id += 1
            self.unfinished[self.last_task_id] = Task(self.last_task_id, step, data)

    def on_count(self, message, sender, ctx):
        self.request = message
        self.start_step("map", message.texts)

    def on_free(self, message, sender, ctx):
        for task in self.unfinished.values():
            if task.id not in self.deadlines:
                self.deadlines[task.id] = ctx.now() + 2
                ctx.send(sender, task)
                return

    def on_done(self, message, sender, ctx):
        del self.unfinished[message.id]
        self.results.append(message.data)
        if self.unfinished:
            return

        if self.step == "map":
            partitions = [[result[index] for result in self.results] for index in range(3)]
            self.start_step("reduce", partitions)
        else:
            counts = {}
            for partition_counts in self.results:
                counts.update(partition_counts)
            ctx.reply(self.request, Counted(counts))
