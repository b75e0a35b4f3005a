"""After a restart, acknowledge the accepted epoch to any leader (model-written)."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/leader_catches_up_first.py",
    (
        """\
        most_recent = max(acks, key=lambda ack: (ack.current_epoch, len(ack.log)))
        if self.accepted_epoch != epoch:
            return
        self.current_epoch = most_recent.current_epoch
        self.log = list(most_recent.log)
        ctx.save(current_epoch=self.current_epoch, log=self.log)
""",
        """\
        most_recent = max(acks, key=lambda ack: (ack.current_epoch, len(ack.log)))
""",
    ),
    (
        """\
        await self.call_quorum(NewLeader(epoch, most_recent.log), ctx)
        if self.accepted_epoch != epoch:
            return
""",
        """\
        await self.call_quorum(NewLeader(epoch, most_recent.log), ctx)
""",
    ),
    (
        'if message.epoch == self.accepted_epoch and sender == ctx.load("accepted_leader", None):',
        'if message.epoch == self.accepted_epoch and sender == getattr(self, "accepted_leader", sender):',
    ),
    (
        """\
        ctx.save(accepted_epoch=epoch, accepted_leader=leader)
""",
        """\
        self.accepted_leader = leader
        ctx.save(accepted_epoch=epoch)
""",
    ),
)
