"""Takes the present term for that of the last entry that is gone. Breaks "the last one of those was of the term
`last_term`": after a change of leaders the entry is of an earlier term, and the next entries do not fit behind it."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def replace_beginning(self, count, last_term, rest, ctx):
        ctx.save(log=list(rest), snapshot=[count, last_term, self.state])
        self.log = Log(rest, count, last_term)

    def take_snapshot(self, ctx):
        count = self.last_applied
        self.replace_beginning(count, self.current_term, self.log[count:], ctx)

    def load_snapshot(self, ctx):
        count, last_term, self.state = ctx.load("snapshot", [0, 0, {}])
        self.log = Log(list(self.log), last_included_index=count, last_included_term=last_term)
        self.last_applied = count
        self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.commit_index:
            known = self.log.term_at(message.last_included_index) == message.last_included_term
            self.state = dict(message.state)
            self.last_applied = self.commit_index = message.last_included_index
            self.replace_beginning(
                message.last_included_index,
                message.last_included_term,
                self.log[message.last_included_index :] if known else [],
                ctx,
            )
