"""The main safety mistakes of each protocol, as model-written edits to different right designs.

`MISTAKES` maps an exercise and a mistake to the designs of right answers, each with its edits: an old string, its
replacement, and so on. The wrong answers have most of the same mistakes in the reference solution's design.
"""

from tests.lessons.edited_solution import edited_source
from tests.support.exercise_folders import answer_path

FLAGS = "11.1/sequential_with_flags"
LOCAL = "11.1/local_acceptor"
RENAMED = "11.1/own_integer_messages"
ZAB_HANDLERS = "11.2/plain_handlers"
ZAB_RPC = "11.2/guesses_the_epoch"
COOPERATIVE = "15.1/cooperative_termination"
SEQUENTIAL = "15.1/sequential_rpc"
SWEEP = "15.3/periodic_sweep"
TASKS = "15.3/task_per_order"
RAFT_RPC = "17/rpc_on_heartbeats"
PRE_VOTE = "17/pre_vote_read_index"
RAFT_CHUNKS = "17/chunked_snapshots"
BATCHES = "17/polling_batches"
GREEDY = "18.1/greedy_moves"
PUSH = "18/roll_forward"
PULL = "18/two_phase_commit"
DELAYED = "18/delayed_handoff"
TICKS = "20.1/counts_ticks"
TIMERS = "20.1/timer_per_server"
CHUNKS = "20.2/chunked_transfer"
WHOLE_STATE = "20.2/ships_whole_state"
CHECKPOINTS = "20.2/periodic_checkpoints"
POLLING = "20.3/pulls_log"
HEAD_ANSWERS = "20.3/head_answers_after_ack"
DURABLE = "20.4/durable_two_second_leases"
RENEWING = "20.4/renews_numbered_leases"
TIMESTAMPS = "20.4/timestamps_and_timers"

MISTAKES = {
    ("11.1", "accepting is no promise"): {
        FLAGS: ("self.promised, self.accepted = message.ballot, ", "self.accepted = "),
        LOCAL: ("self.promised, self.accepted = ballot, ", "self.accepted = "),
        RENAMED: (
            "[message.number, *vote]",
            "[message.number if message.value is None else self.disk[0], *vote]",
            "message.promised != self.number or",
            "max(message.promised, message.voted) != self.number or",
        ),
    },
    ("11.1", "counts its own refusal"): {
        FLAGS: ("if not response.ok:", "if not response.ok and node != ctx.me:"),
        LOCAL: ("else set()", "else {ctx.me}"),
    },
    ("11.1", "promise not saved"): {
        FLAGS: ("message.ballot)\n        ctx.save(acceptor=[self.promised, self.accepted])", "message.ballot)"),
        LOCAL: ("message.ballot\n            ctx.save(promised=self.promised)", "message.ballot"),
        RENAMED: ("ctx.save(acceptor=self.disk)", "message.value is None or ctx.save(acceptor=self.disk)"),
    },
    ("11.1", "adopts the first reported value"): {
        FLAGS: ("max(p.accepted for p in promises)", "next((p.accepted for p in promises if p.accepted), [])"),
        LOCAL: ("max(self.promises.values())", "next(filter(None, self.promises.values()), [])"),
        RENAMED: ("state: state.voted", "state: state.voted > 0"),
    },
    ("11.1", "an old Prepare lowers the promise"): {
        FLAGS: ("max(self.promised, message.ballot)", "message.ballot"),
        LOCAL: ("elif message.ballot >= self.promised", "elif True"),
    },
    ("11.2", "longest log wins"): {
        ZAB_HANDLERS: ("(message.epoch, len(message.log),", "(0, len(message.log),"),
        ZAB_RPC: ("(history.epoch, len(history.log))", "len(history.log)"),
    },
    ("11.2", "promise not saved"): dict.fromkeys((ZAB_HANDLERS, ZAB_RPC), ("ctx.save(promised=self.promised)", "pass")),
    ("11.2", "adopted epoch not saved"): dict.fromkeys((ZAB_HANDLERS, ZAB_RPC), ("epoch=self.epoch, ", "")),
    ("15.1", "announces an abort without recording it"): {
        COOPERATIVE: ('self.record(m.txid, ctx, state="aborted")', "return ctx.send(sender, Decision(m.txid, False))"),
        SEQUENTIAL: ("self.decide(message.txid, False, ctx)", 'ctx.load(f"decision_{message.txid}", False)'),
    },
    ("15.1", "abort not saved"): {
        COOPERATIVE: ('self.record(m.txid, ctx, state="aborted")', 'self.rows[m.txid] = {"state": "aborted"}'),
        SEQUENTIAL: ("is None:\n", "is None:\n            if not commit:\n                return False\n"),
    },
    ("15.1", "a commit frees the item"): {
        COOPERATIVE: ('row["state"] != "aborted" and', 'row["state"] == "prepared" and'),
        SEQUENTIAL: ("if not message.commit:", "if True:"),
    },
    ("15.3", "an early refund leaves no record"): dict.fromkeys(
        (SWEEP, TASKS),
        ('self.orders[message.order_id] = ["refunded"]', '    self.orders[message.order_id] = ["refunded"]'),
    ),
    ("15.3", "gives up on shipping"): {
        SWEEP: ('["charge"])', '["charge"], ["ship"])'),
        TASKS: ('saga["address"]), ctx)', 'saga["address"]), ctx, 6)'),
    },
    ("17.1", "no vote for itself"): {
        RAFT_RPC: ("self.term + 1, self.ctx.me,", "self.term + 1, None,"),
        PRE_VOTE: ("self.term + 1, self.ctx.me)", "self.term + 1, None)"),
    },
    ("17.1", "ignores the term of a response"): {
        RAFT_RPC: ("self.see(response.term)", "pass"),
        PRE_VOTE: (
            "self.is_current(message.term) and isinstance(self.role, Leader):\n            self.role.hear",
            "self.term == message.term and isinstance(self.role, Leader):\n            self.role.hear",
        ),
    },
    ("17.2", "longest log wins"): {
        RAFT_RPC: (
            '(m.last_log_term, m.last_log_index) >= (self.log[-1]["term"], self.last)',
            "m.last_log_index >= self.last",
        ),
        PRE_VOTE: (
            "[message.last_log_term, message.last_log_index] >= self.store.end()",
            "message.last_log_index >= self.store.last",
        ),
    },
    ("17.2", "commits unverified entries"): {
        RAFT_RPC: ("min(reach, m.leader_commit)", "min(self.last, m.leader_commit)"),
        PRE_VOTE: ("min(match, message.leader_commit)", "min(self.store.last, message.leader_commit)"),
    },
    ("17.3", "own vote not saved"): {
        RAFT_RPC: ('"candidate", None\n        self.persist()', '"candidate", None'),
        PRE_VOTE: ("self.term + 1, self.ctx.me)", "self.term + 1, None)\n            self.vote = self.ctx.me"),
    },
    ("17.4", "applies an old request"): {
        RAFT_RPC: ('if known and known[0] > entry["seq"]', "if False"),
        PRE_VOTE: ('entry["n"] > number', 'entry["n"] != number'),
    },
    ("17.5", "installs an old snapshot"): {
        RAFT_RPC: ("if index > self.commit:", "if True:", "keep = index", "keep = self.offset <= index"),
        RAFT_CHUNKS: ('if snap["index"] > self.commit:', "if True:"),
    },
    ("17.5", "a snapshot erases the later entries"): {
        RAFT_RPC: ("if keep else", "if False else"),
        RAFT_CHUNKS: ('self.term_at(snap["index"]) == snap["term"]', "False"),
        PRE_VOTE: (
            "self.store.rebase(message.state)",
            "self.store.last = message.last_included_index\n                self.store.rebase(message.state)",
        ),
    },
    ("17.6", "latest members in the snapshot"): {
        RAFT_RPC: ("self.config(self.applied)", "self.config(self.last)"),
        RAFT_CHUNKS: ('"members": self.members(self.commit)', '"members": self.members()'),
        PRE_VOTE: ('"members": self.store.config(self.applied)', '"members": self.store.config()'),
    },
    ("17.6", "overlapping changes"): {
        RAFT_RPC: ("self.config(self.last)[0] > self.commit or ", ""),
        PRE_VOTE: ("config_index > node.applied or ", ""),
    },
    ("17.6", "changes before its first commit"): {
        RAFT_RPC: (' or self.at(self.commit)["term"] != self.term', ""),
        PRE_VOTE: (" or node.store.term(node.applied) != node.term", ""),
    },
    ("18.1", "applies a retry"): {
        GREEDY: ("if command[1] not in self.results:", "if True:"),
        PUSH: ("if request_id not in self.answers:", "if True:"),
    },
    ("18.2", "applies an old request"): dict.fromkeys((PUSH, PULL), ("sequence <= latest", "sequence == latest")),
    ("18.3", "sessions stay behind"): {
        PUSH: ("self.shards[shard] = state", 'self.shards[shard] = state | {"sessions": {}}'),
        PULL: ('self.merge_sessions(part["sessions"])', "pass"),
    },
    ("18.3", "installs an old handoff"): dict.fromkeys((PUSH, PULL), ('if number == self.config["number"] and', "if")),
    ("18.4", "a migration drops the locks"): {
        PUSH: ("self.shards[shard] = state", 'self.shards[shard] = state | {"lock": None}'),
        PULL: ("return bool(self.prepared)", "return False"),
    },
    ("20.1", "promotes before the acknowledgement"): {
        TICKS: ("elif self.confirmed or", "elif True or"),
        TIMERS: ("elif self.acked and", "elif"),
    },
    ("20.2", "acknowledges the view early"): {
        CHUNKS: ('item[0] == "switch"', 'item[0] != "run"'),
        WHOLE_STATE: ("and await self.mirror(ctx):", "and await self.mirror(ctx) is not None:"),
    },
    ("20.2", "answers when it is deposed"): {
        CHUNKS: (
            "if self.view is not view:\n",
            "if self.view is not view:\n                for item, result in batch:\n"
            '                    if item[0] == "run" and self.role != "primary":\n'
            '                        ctx.send(item[1]["client"], result)\n',
        ),
        WHOLE_STATE: ("if await self.mirror(ctx):", "if await self.mirror(ctx) or self.view.primary != ctx.me:"),
    },
    ("20.2", "the backup applies old messages"): {
        CHUNKS: ("m.view != self.view.number", "m.view > self.view.number"),
        WHOLE_STATE: ("ok and message.version > self.version", "ok"),
    },
    ("20.3", "a new tail serves a partial state"): {
        POLLING: ("self.log[message.start :]", "self.log[message.start :][:16]"),
        HEAD_ANSWERS: ("deepcopy(self.sessions)", "dict(list(self.sessions.items())[-16:])"),
    },
    ("20.3", "adopts an old configuration"): {
        POLLING: ("message.number > self.number", "True"),
        HEAD_ANSWERS: ("message.number <= self.chain.number", "False"),
    },
    ("20.4", "a renewal keeps the old value"): {
        RENEWING: ("= (m.value,", "= (m.value if m.command else self.entries.get(m.key, [m.value])[0],"),
    },
    ("20.4", "accepts an old acknowledgement"): {
        RENEWING: ('ctx.load("version", 0)', "0"),
        TIMESTAMPS: ("sender)) == message.stamp", "sender))"),
    },
    ("20.4", "accepts a fill from before its restart"): {
        RENEWING: ("m.sent > self.born and ", ""),
        TIMESTAMPS: ("message.key, self.started)", "message.key, 0)"),
    },
    ("11.1", "counts a promise as a vote"): {
        RENAMED: ("message.voted == self.number:", "message.value == self.offer:"),
    },
    ("15.3", "timeout not saved"): {
        SWEEP: (
            '                saga["undo"] = True\n                ctx.save(sagas=self.sagas)\n            customer',
            '                saga["undo"] = True\n            customer',
        ),
    },
    ("17.1", "a candidate keeps its votes"): {
        BATCHES: ('"candidate", None, {ctx.me}', '"candidate", None, getattr(self, "ayes", {ctx.me})'),
    },
    ("17.2", "read confirmed in an earlier term"): {
        PRE_VOTE: (
            "if self.is_current(message.term) and isinstance(self.role, Leader):\n            self.role.confirmed",
            "self.is_current(message.term)\n        if isinstance(self.role, Leader):\n            self.role.confirmed",
        ),
    },
    ("17.5", "recovers a conflicting log"): {
        BATCHES: (
            "dict(enumerate(entries, start + 1))\n        self.trim()",
            '{i: e for i, e in enumerate(entries, start + 1) if i > self.cut["index"]}',
        ),
    },
    ("18.4", "forwards its own decision"): {
        DELAYED: ("attempt, decision[1]]", "attempt, results]"),
    },
    ("20.2", "a get uses an old checkpoint"): {
        CHECKPOINTS: ("(self.index + 1, message.client", '(self.index + (message.op == "append"), message.client'),
    },
    ("20.4", "saves only the first lease"): {
        DURABLE: (
            "self.leases.setdefault(message.key, {})[sender] =",
            "is_new = sender not in self.leases.setdefault(message.key, {})\n"
            "            self.leases[message.key][sender] =",
            "ctx.save(leases=self.leases)",
            "if is_new: ctx.save(leases=self.leases)",
        ),
    },
}


def mistaken_source(exercise, mistake, design):
    """Return the code of a design with a mistake."""
    edits = MISTAKES[exercise, mistake][design]
    return edited_source(answer_path("right", design), *zip(edits[::2], edits[1::2], strict=True))
