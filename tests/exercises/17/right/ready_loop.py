"""A core without I/O, driven by ticks, and a shell that saves and sends its output in batches.

The leader pipelines its entries, and sends them before it has saved them itself. Heartbeats never carry entries. The
whole persistent state is one JSON string.
"""

import collections
import json

from labsupport import Error, Node
from labsupport.lessons.l17_raft_project import contract as c

TICK_S = 0.03
FLUSH_DELAY_S = 0.002
HEARTBEAT_TICKS = 2
ELECTION_TICKS = 10


class Core:
    def __init__(self, me, random, durable, machine, threshold):
        self.me, self.random, self.machine, self.threshold = me, random, machine, threshold
        self.d = durable
        self.outbox = []
        self.replies = []
        self.waiters = {}
        self.become("follower")
        self.rewind()
        self.restore()

    @property
    def first(self):
        return self.d["snap"]["index"]

    @property
    def last(self):
        return self.first + len(self.d["log"])

    def term_of(self, index):
        if index == self.first:
            return self.d["snap"]["term"]
        return self.d["log"][index - self.first - 1]["term"] if self.first < index <= self.last else -1

    def voters(self, last=None):
        log = self.d["log"] if last is None else self.d["log"][: last - self.first]
        return next((entry["members"] for entry in reversed(log) if "members" in entry), self.d["snap"]["voters"])

    def wins(self, names):
        return len(set(names).intersection(self.voters())) > len(self.voters()) / 2

    def become(self, state, leader=None):
        self.state, self.leader = state, leader
        self.votes = {self.me}
        self.match = collections.Counter()
        self.sent = {}

    def rewind(self):
        self.elapsed = 0
        self.timeout = self.random.randint(ELECTION_TICKS, 2 * ELECTION_TICKS)

    def restore(self):
        self.machine.restore(self.d["snap"]["state"])
        self.table = dict(self.d["snap"]["table"])
        self.commit = self.first

    def tick(self):
        self.elapsed += 1
        if self.state == "leader" and self.elapsed >= HEARTBEAT_TICKS:
            self.elapsed = 0
            for peer in sorted(set(self.voters()) - {self.me}):
                self.send_entries(peer, is_heartbeat=True)
        elif self.state != "leader" and self.elapsed >= self.timeout:
            self.rewind()
            self.leader = None
            if self.me in self.voters() or self.me in self.voters(self.commit):
                self.become("candidate")
                self.d.update(term=self.d["term"] + 1, vote=self.me)
                request = c.RequestVote(self.d["term"], self.term_of(self.last), self.last)
                self.outbox += [(peer, request) for peer in self.voters() if peer != self.me]
                self.check_votes()

    def check_votes(self):
        if self.wins(self.votes):
            self.become("leader", self.me)
            self.add({}, None)

    def add(self, fields, request):
        self.d["log"].append({"term": self.d["term"], **fields})
        self.waiters[self.last, self.d["term"]] = request

    def send_entries(self, peer, is_heartbeat=False):
        previous = self.sent.setdefault(peer, self.last - 1)
        snap = self.d["snap"]
        if previous < self.first:
            self.sent[peer] = self.first
            self.outbox.append((peer, c.InstallSnapshot(self.d["term"], snap["index"], snap["term"], snap)))
        elif is_heartbeat or previous < self.last:
            entries = [] if is_heartbeat else self.d["log"][previous - self.first :][:4]
            self.sent[peer] += len(entries)
            request = c.AppendEntries(self.d["term"], previous, self.term_of(previous), entries, self.commit)
            self.outbox.append((peer, request))

    def step(self, sender, m):
        is_vote_request = m.wire_type == "request_vote"
        if is_vote_request and self.leader and self.elapsed < ELECTION_TICKS:
            return
        if m.term > self.d["term"]:
            self.d.update(term=m.term, vote=None)
            self.become("follower")
        term = self.d["term"]
        if is_vote_request:
            is_fresh = (m.last_log_term, m.last_log_index) >= (self.term_of(self.last), self.last)
            granted = m.term == term and is_fresh and self.d["vote"] in (None, sender)
            if granted:
                self.d["vote"] = sender
                self.rewind()
            self.outbox.append((sender, c.RequestVoteResponse(term, granted)))
        elif m.wire_type in ("append_entries", "install_snapshot"):
            match = self.accept(sender, m) if m.term == term else None
            hint = self.commit if match is None else match
            self.outbox.append((sender, c.AppendEntriesResponse(term, match is not None, match, hint)))
        elif m.term == term and self.state == "candidate" and getattr(m, "vote_granted", False):
            self.votes.add(sender)
            self.check_votes()
        elif m.term == term and self.state == "leader" and m.wire_type == "append_entries_response":
            if m.success:
                self.match[sender] = max(self.match[sender], m.match_index)
            else:
                self.sent[sender] = min(max(self.match[sender], m.last_log_index), self.last)

    def accept(self, leader, m):
        self.become("follower", leader)
        self.rewind()
        if m.wire_type == "install_snapshot":
            if m.last_included_index > self.commit:
                self.cut(m.state)
                self.restore()
            return m.last_included_index
        index = m.prev_log_index
        if index >= self.first and self.term_of(index) != m.prev_log_term:
            return None
        for index, entry in enumerate(m.entries, m.prev_log_index + 1):
            if index > self.first and self.term_of(index) != entry["term"]:
                self.d["log"][index - self.first - 1 :] = [entry]
        self.apply(min(m.leader_commit, index))
        return index

    def cut(self, snap):
        keeps_tail = self.term_of(snap["index"]) == snap["term"]
        self.d.update(log=self.d["log"][snap["index"] - self.first :] if keeps_tail else [], snap=snap)

    def after_save(self):
        if self.state != "leader":
            return
        self.match[self.me] = self.last
        safe = [n for n in self.match.values() if self.wins(name for name in self.match if self.match[name] >= n)]
        if safe and self.term_of(max(safe)) == self.d["term"]:
            self.apply(max(safe))
        if self.me not in self.voters() and self.me not in self.voters(self.commit):
            self.become("follower")

    def apply(self, last):
        while self.commit < last:
            entry = self.d["log"][self.commit - self.first]
            self.commit += 1
            request = self.waiters.pop((self.commit, entry["term"]), None)
            if "members" in entry:
                self.replies.append((request, c.MembershipChanged(entry["members"])))
            elif "data" in entry:
                command, client, number = json.loads(entry["data"])
                latest, result = self.table.get(client, (0, None))
                if client is None or number > latest:
                    latest, result = number, self.machine.apply(command)
                if client is not None:
                    self.table[client] = (latest, result)
                if latest == number:
                    self.replies.append((request, c.result_response(request, result)))
        if self.commit - self.first >= self.threshold:
            snap = {"index": self.commit, "term": self.term_of(self.commit), "voters": self.voters(self.commit)}
            self.cut({**snap, "state": self.machine.snapshot(), "table": dict(self.table)})

    def request(self, m):
        if self.state != "leader":
            self.replies.append((m, c.not_leader_response(m, self.leader)))
        elif m.wire_type not in ("add_server", "remove_server"):
            request = c.as_client_request(m)
            self.add({"data": json.dumps([request.command, request.client_id, request.sequence])}, m)
        elif self.term_of(self.commit) != self.d["term"] or any(
            "members" in entry for entry in self.d["log"][self.commit - self.first :]
        ):
            self.replies.append((m, Error(11, "not ready")))
        else:
            voters = [name for name in self.voters() if name != m.server]
            self.add({"members": [*voters, m.server] if m.wire_type == "add_server" else voters}, m)


class RaftNode(Node):
    state_machine = c.KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        machine = self.state_machine()
        voters = self.initial_members or sorted([ctx.me, *ctx.peers])
        snap = {"index": 0, "term": 0, "voters": voters, "state": machine.snapshot(), "table": {}}
        self.saved = ctx.load("blob", json.dumps({"term": 0, "vote": None, "log": [], "snap": snap}))
        self.core = Core(ctx.me, ctx.random, json.loads(self.saved), machine, self.snapshot_threshold)
        self.is_flush_due = False
        ctx.set_timer("tick", ctx.random.uniform(0, TICK_S))

    def on_timer(self, name, ctx):
        if name == "tick":
            self.core.tick()
            ctx.set_timer("tick", TICK_S)
        self.flush(ctx)

    def flush(self, ctx):
        core = self.core
        self.is_flush_due = False
        # Only requests of a leader may leave before the save. Earlier messages must not be overtaken by them.
        if core.state == "leader":
            for peer in core.voters():
                if peer != ctx.me:
                    core.send_entries(peer)
            if all(isinstance(message, c.AppendEntries) for _, message in core.outbox):
                self.send_outbox(ctx)
        self.save(ctx)
        self.send_outbox(ctx)
        core.after_save()
        self.save(ctx)
        for request, response in core.replies:
            if request is not None:
                ctx.reply(request, response)
        core.replies.clear()

    def save(self, ctx):
        blob = json.dumps(self.core.d)
        if blob != self.saved:
            ctx.save(blob=blob)
            self.saved = blob

    def send_outbox(self, ctx):
        for peer, message in self.core.outbox:
            ctx.send(peer, message)
        self.core.outbox.clear()

    def schedule_flush(self, ctx):
        if not self.is_flush_due:
            self.is_flush_due = True
            ctx.set_timer("flush", FLUSH_DELAY_S)

    def on_append_entries(self, message, sender, ctx):
        self.core.step(sender, message)
        self.schedule_flush(ctx)

    def on_client_request(self, message, sender, ctx):
        self.core.request(message)
        self.schedule_flush(ctx)

    on_append_entries_response = on_install_snapshot = on_append_entries
    on_request_vote = on_request_vote_response = on_append_entries
    on_read = on_write = on_cas = on_add_server = on_remove_server = on_client_request
