"""Sends entries only with its 100 ms heartbeat, through ctx.rpc, and applies them in a separate task."""

import copy

from labsupport import Node
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    AppendEntriesResponse,
    InstallSnapshot,
    KeyValueStore,
    MembershipChanged,
    NotLeader,
    RequestVote,
    RequestVoteResponse,
    as_client_request,
    not_leader_response,
    result_response,
)

HEARTBEAT_S = 0.1
TIMEOUT_S = (0.3, 0.6)
RPC_S = 0.1
APPLY_S = 0.01
SEND_AT_ONCE = False


class RaftNode(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    async def on_start(self, ctx):
        self.ctx = ctx
        self.machine = self.state_machine()
        first = sorted(self.initial_members or [ctx.me, *ctx.peers])
        # log[0] stands for the snapshot's last entry.
        self.term, self.vote, self.offset, self.log, self.image = ctx.load(
            "all", [0, None, 0, [{"term": 0}], {"members": first, "sessions": {}}]
        )
        self.restore()
        self.role, self.leader, self.heard = "follower", None, None
        self.waiting, self.applying = {}, False
        self.postpone()
        while True:
            await ctx.sleep(max(0.001, min(TIMEOUT_S[0], self.deadline - ctx.now())))
            if ctx.now() >= self.deadline:
                self.postpone()
                at, members = self.config(self.last)
                may = ctx.me in members or (at > self.commit and ctx.me in self.config(at - 1)[1])
                if self.role != "leader" and may:
                    self.campaign()

    def restore(self):
        if self.offset:
            self.machine.restore(copy.deepcopy(self.image["machine"]))
        self.sessions = copy.deepcopy(self.image["sessions"])
        self.commit = self.applied = self.offset

    def persist(self):
        self.ctx.save(all=[self.term, self.vote, self.offset, self.log, self.image])

    def postpone(self):
        self.deadline = self.ctx.now() + self.ctx.random.uniform(*TIMEOUT_S)

    @property
    def last(self):
        return self.offset + len(self.log) - 1

    def at(self, index):
        return self.log[index - self.offset]

    def config(self, upto):
        for i in range(upto, self.offset, -1):
            if "members" in self.at(i):
                return i, self.at(i)["members"]
        return self.offset, self.image["members"]

    def others(self):
        return [n for n in self.config(self.last)[1] if n != self.ctx.me]

    def majority(self, names):
        members = self.config(self.last)[1]
        return sum(n in names for n in members) > len(members) // 2

    def see(self, term):
        if term > self.term:
            if self.role == "leader":
                self.postpone()
            self.term, self.vote, self.role, self.leader = term, None, "follower", None
            self.persist()

    async def call(self, peer, request, role):
        """Return the response, or None if there is none or the world has moved on."""
        if (self.term, self.role) != (request.term, role):
            return None
        try:
            response = await self.ctx.rpc(peer, request, timeout_s=RPC_S)
        except TimeoutError:
            return None
        self.see(response.term)
        return response if (self.term, self.role) == (request.term, role) else None

    def campaign(self):
        self.term, self.vote, self.role, self.leader = self.term + 1, self.ctx.me, "candidate", None
        self.persist()
        votes = {self.ctx.me}
        request = RequestVote(self.term, self.log[-1]["term"], self.last)

        async def ask(peer):
            response = await self.call(peer, request, "candidate")
            if response is not None and response.vote_granted:
                votes.add(peer)
                self.count(votes)

        for peer in self.others():
            self.ctx.spawn(ask(peer))
        self.count(votes)

    def count(self, votes):
        if self.majority(votes):
            self.role, self.leader, self.next, self.match = "leader", self.ctx.me, {}, {}
            self.propose({}, None)
            self.ctx.spawn(self.lead(self.term))

    async def lead(self, term):
        while (self.term, self.role) == (term, "leader"):
            self.broadcast()
            await self.ctx.sleep(HEARTBEAT_S)

    def broadcast(self):
        for peer in self.others():
            self.ctx.spawn(self.sync(peer))

    async def sync(self, peer):
        if self.role != "leader":
            return
        prev = self.next.setdefault(peer, self.last) - 1
        if prev < self.offset:
            request, reach = InstallSnapshot(self.term, self.offset, self.log[0]["term"], self.image), self.offset
        else:
            request = AppendEntries(
                self.term, prev, self.at(prev)["term"], self.log[prev - self.offset + 1 :], self.commit
            )
            reach = self.last
        response = await self.call(peer, request, "leader")
        if response is None:
            return
        if response.success:
            self.match[peer] = max(self.match.get(peer, 0), reach)
            self.next[peer] = self.match[peer] + 1
            self.advance()
        elif self.next[peer] == prev + 1:
            self.next[peer] = max(self.match.get(peer, 0), min(prev - 1, response.last_log_index)) + 1

    def advance(self):
        for i in range(self.last, self.commit, -1):
            if self.at(i)["term"] == self.term and self.majority(
                {self.ctx.me} | {n for n, m in self.match.items() if m >= i}
            ):
                self.set_commit(i)
                break
        at, members = self.config(self.last)
        if at <= self.commit and self.ctx.me not in members:
            self.role, self.leader = "follower", None

    def set_commit(self, index):
        self.commit = max(self.commit, index)
        if self.commit > self.applied and not self.applying:
            self.applying = True
            self.ctx.spawn(self.applier())

    async def applier(self):
        await self.ctx.sleep(APPLY_S)
        self.applying = False
        while self.applied < self.commit:
            self.applied += 1
            entry = self.at(self.applied)
            request = self.waiting.pop((self.applied, entry["term"]), None)
            if "members" in entry and request is not None:
                self.ctx.reply(request, MembershipChanged(entry["members"]))
            if "command" not in entry:
                continue
            known = self.sessions.get(entry["client"])
            if known and known[0] > entry["seq"]:
                continue
            if known and known[0] == entry["seq"]:
                result = known[1]
            else:
                result = self.machine.apply(copy.deepcopy(entry["command"]))
                if entry["client"] is not None:
                    self.sessions[entry["client"]] = [entry["seq"], copy.deepcopy(result)]
            if request is not None:
                self.ctx.reply(request, result_response(request, result))
        if self.applied - self.offset >= self.snapshot_threshold:
            self.image = {
                "members": self.config(self.applied)[1],
                "sessions": copy.deepcopy(self.sessions),
                "machine": self.machine.snapshot(),
            }
            self.log = [{"term": self.at(self.applied)["term"]}, *self.log[self.applied - self.offset + 1 :]]
            self.offset = self.applied
            self.persist()

    def on_request_vote(self, m, sender, ctx):
        sticky = self.role == "leader" or (self.heard is not None and ctx.now() - self.heard < TIMEOUT_S[0])
        if sticky:
            return ctx.reply(m, RequestVoteResponse(self.term, False))
        self.see(m.term)
        yes = (
            m.term == self.term
            and self.vote in (None, sender)
            and (m.last_log_term, m.last_log_index) >= (self.log[-1]["term"], self.last)
        )
        if yes:
            self.vote = sender
            self.persist()
            self.postpone()
        ctx.reply(m, RequestVoteResponse(self.term, yes))

    def accept_leader(self, m, sender):
        self.see(m.term)
        if m.term < self.term:
            self.ctx.reply(m, AppendEntriesResponse(self.term, False, None, self.last))
            return False
        self.role, self.leader, self.heard = "follower", sender, self.ctx.now()
        self.postpone()
        return True

    def on_append_entries(self, m, sender, ctx):
        if not self.accept_leader(m, sender):
            return
        prev = m.prev_log_index
        if prev > self.last:
            return ctx.reply(m, AppendEntriesResponse(self.term, False, None, self.last))
        if prev >= self.offset and self.at(prev)["term"] != m.prev_log_term:
            hint = prev
            while hint > self.offset and self.at(hint)["term"] == self.at(prev)["term"]:
                hint -= 1
            return ctx.reply(m, AppendEntriesResponse(self.term, False, None, hint))
        for n, entry in enumerate(m.entries):
            i = prev + 1 + n
            if i > self.offset and (i > self.last or self.at(i)["term"] != entry["term"]):
                self.log[i - self.offset :] = m.entries[n:]
                self.persist()
                break
        reach = prev + len(m.entries)
        self.set_commit(min(reach, m.leader_commit))
        ctx.reply(m, AppendEntriesResponse(self.term, True, reach, self.last))

    def on_install_snapshot(self, m, sender, ctx):
        if not self.accept_leader(m, sender):
            return
        index = m.last_included_index
        if index > self.commit:
            keep = index <= self.last and self.at(index)["term"] == m.last_included_term
            self.log = [{"term": m.last_included_term}] + (self.log[index - self.offset + 1 :] if keep else [])
            self.offset, self.image = index, m.state
            self.persist()
            self.restore()
        ctx.reply(m, AppendEntriesResponse(self.term, True, index, self.last))

    def propose(self, fields, request):
        self.log.append({"term": self.term, **fields})
        self.persist()
        self.waiting[self.last, self.term] = request
        if SEND_AT_ONCE and request is not None:
            self.broadcast()
        self.advance()

    def on_client_request(self, m, sender, ctx):
        if self.role != "leader":
            return ctx.reply(m, not_leader_response(m, self.leader))
        r = as_client_request(m)
        self.propose({"command": r.command, "client": r.client_id, "seq": r.sequence}, m)

    on_read = on_write = on_cas = on_client_request

    async def change(self, m, edit):
        while self.role == "leader" and (
            self.config(self.last)[0] > self.commit or self.at(self.commit)["term"] != self.term
        ):
            await self.ctx.sleep(0.05)
        if self.role != "leader":
            return self.ctx.reply(m, NotLeader(self.leader))
        members = set(self.config(self.last)[1])
        if edit(members) == members:
            return self.ctx.reply(m, MembershipChanged(sorted(members)))
        self.propose({"members": sorted(edit(members))}, m)

    async def on_add_server(self, m, sender, ctx):
        await self.change(m, lambda members: members | {m.server})

    async def on_remove_server(self, m, sender, ctx):
        await self.change(m, lambda members: members - {m.server})
