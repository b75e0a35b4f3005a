"""Breaks “no read shows a change in another place”: so that nothing is lost, the changes of all logs are put
together in the order of their epochs, and some move to another place."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
        best = max(histories, key=lambda history: (history.epoch, len(history.log)))
        await self.majority(NewLeader(epoch, best.log), ctx)
        if self.epoch != epoch:
            return  # somebody newer leads
        self.commit = max(self.commit, len(best.log))
        self.leads = epoch
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(best.log)))
""",
        """\
        log = max((history.log for history in histories), key=len)
        for history in histories:
            log = log + [change for change in history.log if change not in log]
        log.sort(key=lambda change: change[0])
        await self.majority(NewLeader(epoch, log), ctx)
        if self.epoch != epoch:
            return  # somebody newer leads
        self.commit = max(self.commit, len(log))
        self.leads = epoch
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(log)))
""",
    ),
)
