"""Takes the record out again when the other node does not answer for half a second, and refuses. Breaks "an offset
stands for one message for ever": only the answer was lost, n2 has the record, and the next one gets its offset."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/2.py",
    (
        """\
        self.copied = {}  # how many records of a key the other node has

    async def tell(self, request, ctx):
        while True:
""",
        """\
        self.copied = ctx.load("copied", {})  # how many records of a key the other node has

    async def tell(self, request, ctx):
        for _ in range(5):
""",
    ),
    (
        """\

    async def level(self, key, end, ctx):
        while ctx.me == "n1" and (offset := self.copied.get(key, 0)) < end:
            await self.tell(Copy(key, [offset, self.logs[key][offset]]), ctx)
            self.copied[key] = max(offset + 1, self.copied.get(key, 0))
""",
        """\
        raise TimeoutError("the other node does not answer")

    async def level(self, key, end, ctx):
        while ctx.me == "n1" and (offset := self.copied.get(key, 0)) < min(end, len(self.logs[key])):
            await self.tell(Copy(key, [offset, self.logs[key][offset]]), ctx)
            self.copied[key] = max(offset + 1, self.copied.get(key, 0))
            ctx.save(copied=self.copied)
""",
    ),
    (
        """\
        await self.level(message.key, offset + 1, ctx)
""",
        """\
        try:
            await self.level(message.key, offset + 1, ctx)
        except TimeoutError:
            del log[offset:]
            ctx.save(logs=self.logs)
            return
""",
    ),
    (
        """\
            msgs[key] = [[offset, msg] for offset, msg in enumerate(self.logs.get(key, [])) if offset >= begin]
            await self.level(key, begin + len(msgs[key]), ctx)
""",
        """\
            log = self.logs.get(key, [])
            end = self.copied.get(key, 0) if ctx.me == "n1" else len(log)
            msgs[key] = [[offset, log[offset]] for offset in range(begin, min(end, len(log)))]
""",
    ),
)
