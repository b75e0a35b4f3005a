"""Coroutines with ctx.rpc, pre-vote without stickiness, ReadIndex, and one disk key per entry.

Model-written from the notebook alone.
"""

from labsupport import Node, message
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


@message
class Poll:
    term: int
    last: list


@message
class PollResult:
    term: int
    willing: bool


class RaftNode(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    async def on_start(self, ctx):
        self.ctx = ctx
        self.machine = self.state_machine()
        self.term, self.vote = ctx.load("ballot", [0, None])
        self.base, self.base_term, self.image = ctx.load("image", [0, 0, None])
        self.top = ctx.load("top", 0)
        self.entries = {i: ctx.load(f"e{i}", None) for i in range(self.base + 1, self.top + 1)}
        self.first_members = list(self.initial_members or [ctx.me, *ctx.peers])
        self.sessions = {}
        self.done = 0
        self.load_image()
        self.leading = False
        self.leader = None
        self.contact = -1.0
        self.quiet_since = ctx.now()
        self.clients = {}
        self.reads = []
        self.round = 0
        while True:
            timeout = ctx.random.uniform(0.3, 0.6)
            since = self.quiet_since
            await ctx.sleep(max(0.001, since + timeout - ctx.now()))
            if since == self.quiet_since:
                self.quiet_since = ctx.now()
                if not self.leading and (ctx.me in self.voters() or ctx.me in self.voters(self.done)):
                    ctx.spawn(self.campaign())

    def load_image(self):
        if self.image:
            self.machine.restore(self.image["data"])
            self.sessions = {c: (n, r) for c, n, r in self.image["sessions"]}
            self.done = self.base

    def term_of(self, index):
        if index == self.base:
            return self.base_term
        return self.entries[index]["term"] if index in self.entries else None

    def voters(self, index=None):
        for i in range(self.top if index is None else index, self.base, -1):
            if "members" in self.entries[i]:
                return self.entries[i]["members"]
        return self.image["members"] if self.image else self.first_members

    def majority(self, test):
        return sum(1 for voter in self.voters() if test(voter)) > len(self.voters()) // 2

    def set_ballot(self, term, vote):
        self.term, self.vote = term, vote
        self.ctx.save(ballot=[term, vote])

    def observe(self, term):
        if term > self.term:
            self.resign()
            self.set_ballot(term, None)

    def resign(self):
        self.leading, self.leader = False, None
        for _, _, request in self.reads:
            self.ctx.reply(request, not_leader_response(request, None))
        self.reads = []

    def store(self, start, entries):
        writes = {f"e{i}": None for i in range(start, self.top + 1)}
        for i in range(start, self.top + 1):
            del self.entries[i]
        for i, entry in enumerate(entries, start):
            self.entries[i] = writes[f"e{i}"] = entry
        self.top = start + len(entries) - 1
        self.ctx.save(top=self.top, **writes)

    def store_image(self, index, term, image):
        keep = self.term_of(index) == term
        dropped = [i for i in self.entries if i <= index or not keep]
        for i in dropped:
            del self.entries[i]
        self.base, self.base_term, self.image = index, term, image
        self.top = index + len(self.entries)
        self.ctx.save(image=[index, term, image], top=self.top, **{f"e{i}": None for i in dropped})

    async def call(self, peer, request, timeout_s):
        try:
            response = await self.ctx.rpc(peer, request, timeout_s)
        except TimeoutError:
            return None
        self.observe(response.term)
        return response

    async def canvass(self, request, field):
        ctx, term, yes = self.ctx, self.term, {self.ctx.me}

        async def ask(peer):
            response = await self.call(peer, request, 0.25)
            if response and getattr(response, field):
                yes.add(peer)

        for peer in sorted(set(self.voters()) - {ctx.me}):
            ctx.spawn(ask(peer))
        for _ in range(25):
            if self.term != term or self.leader is not None:
                return False
            if self.majority(yes.__contains__):
                return True
            await ctx.sleep(0.01)
        return False

    async def campaign(self):
        self.leader = None
        if not await self.canvass(Poll(self.term, [self.term_of(self.top), self.top]), "willing"):
            return
        self.set_ballot(self.term + 1, self.ctx.me)
        self.quiet_since = self.ctx.now()
        if await self.canvass(RequestVote(self.term, self.term_of(self.top), self.top), "vote_granted"):
            self.leading, self.leader = True, self.ctx.me
            self.matched, self.confirmed, self.pumps = {}, {}, set()
            self.propose({"kind": "noop"})

    def on_poll(self, message, sender, ctx):
        calm = self.leading or ctx.now() - self.contact < 0.28
        fresh = list(message.last) >= [self.term_of(self.top), self.top]
        ctx.reply(message, PollResult(self.term, not calm and fresh and message.term >= self.term))

    def on_request_vote(self, message, sender, ctx):
        self.observe(message.term)
        fresh = (message.last_log_term, message.last_log_index) >= (self.term_of(self.top), self.top)
        granted = fresh and message.term == self.term and self.vote in (None, sender)
        if granted:
            self.set_ballot(self.term, sender)
            self.quiet_since = ctx.now()
        ctx.reply(message, RequestVoteResponse(self.term, granted))

    def propose(self, fields, request=None):
        self.store(self.top + 1, [{"term": self.term, **fields}])
        if request is not None:
            self.clients[self.top, self.term] = request
        for peer in sorted(set(self.voters()) - self.pumps - {self.ctx.me}):
            self.pumps.add(peer)
            self.ctx.spawn(self.pump(peer, self.term, self.top))
        self.tally()

    async def pump(self, peer, term, cursor):
        ctx, step = self.ctx, 1
        while self.leading and self.term == term:
            if peer not in self.voters():
                self.pumps.discard(peer)
                return
            if cursor <= self.base:
                request = InstallSnapshot(term, self.base, self.base_term, self.image)
            else:
                batch = [self.entries[i] for i in range(cursor, min(self.top, cursor + 7) + 1)]
                request = AppendEntries(term, cursor - 1, self.term_of(cursor - 1), batch, self.done)
            sent_round, sent_at = self.round, ctx.now()
            response = await self.call(peer, request, 0.09)
            if response is None or not self.leading or self.term != term:
                continue
            self.confirmed[peer] = sent_round
            if not response.success:
                cursor = max(1, min(cursor - step, response.last_log_index + 1))
                step *= 2
                continue
            step = 1
            self.matched[peer] = max(self.matched.get(peer, 0), response.match_index)
            cursor = response.match_index + 1
            self.tally()
            while cursor > self.top and sent_round == self.round and ctx.now() - sent_at < 0.07:
                await ctx.sleep(0.015)

    def tally(self):
        me = self.ctx.me
        for index in range(self.done + 1, self.top + 1):
            if self.term_of(index) == self.term and self.majority(
                lambda voter, index=index: voter == me or self.matched.get(voter, 0) >= index
            ):
                self.run_until(index)
        if self.term_of(self.done) == self.term:
            while self.reads and self.majority(lambda v: v == me or self.confirmed.get(v, 0) >= self.reads[0][0]):
                _, command, request = self.reads.pop(0)
                self.ctx.reply(request, result_response(request, self.machine.apply(command)))
        if me not in self.voters() and me not in self.voters(self.done):
            self.resign()

    def run_until(self, index):
        while self.done < index:
            self.done += 1
            entry = self.entries[self.done]
            request = self.clients.pop((self.done, entry["term"]), None)
            if entry["kind"] == "config" and request is not None:
                self.ctx.reply(request, MembershipChanged(entry["members"]))
            if entry["kind"] != "op":
                continue
            client, number = entry["session"]
            latest, result = self.sessions.get(client, (0, None))
            if client is None or number > latest:
                result = self.machine.apply(entry["op"])
                if client is not None:
                    self.sessions[client] = (number, result)
            elif number < latest:
                continue
            if request is not None:
                self.ctx.reply(request, result_response(request, result))
        if self.done - self.base >= self.snapshot_threshold:
            sessions = [[c, n, r] for c, (n, r) in self.sessions.items()]
            image = {"data": self.machine.snapshot(), "sessions": sessions, "members": self.voters(self.done)}
            self.store_image(self.done, self.term_of(self.done), image)

    def accept(self, message, sender):
        self.observe(message.term)
        if message.term == self.term:
            self.leader = sender
            self.contact = self.quiet_since = self.ctx.now()
        return message.term == self.term

    def on_append_entries(self, message, sender, ctx):
        prev, match = message.prev_log_index, None
        if self.accept(message, sender):
            if prev < self.done:
                match = self.done
            elif self.term_of(prev) == message.prev_log_term:
                match = prev + len(message.entries)
                for offset, entry in enumerate(message.entries):
                    if self.term_of(prev + 1 + offset) != entry["term"]:
                        self.store(prev + 1 + offset, message.entries[offset:])
                        break
                self.run_until(min(match, message.leader_commit))
        ctx.reply(message, AppendEntriesResponse(self.term, match is not None, match, self.top))

    def on_install_snapshot(self, message, sender, ctx):
        match = None
        if self.accept(message, sender):
            if message.last_included_index > self.done:
                self.store_image(message.last_included_index, message.last_included_term, message.state)
                self.load_image()
            match = self.done
        ctx.reply(message, AppendEntriesResponse(self.term, match is not None, match, self.top))

    def on_client_request(self, message, sender, ctx):
        request = as_client_request(message)
        if not self.leading:
            ctx.reply(message, not_leader_response(message, self.leader))
        elif request.read_only and request.client_id is None:
            self.round += 1
            self.reads.append((self.round, request.command, message))
            self.tally()
        else:
            self.propose(
                {"kind": "op", "op": request.command, "session": [request.client_id, request.sequence]}, message
            )

    on_read = on_write = on_cas = on_client_request

    async def reconfigure(self, message, wanted):
        while self.leading and (
            self.term_of(self.done) != self.term
            or any("members" in self.entries[i] for i in range(self.done + 1, self.top + 1))
        ):
            await self.ctx.sleep(0.05)
        if not self.leading:
            self.ctx.reply(message, NotLeader(self.leader))
        elif (message.server in self.voters()) == wanted:
            self.ctx.reply(message, MembershipChanged(self.voters()))
        else:
            others = [voter for voter in self.voters() if voter != message.server]
            self.propose({"kind": "config", "members": [message.server, *others] if wanted else others}, message)

    async def on_add_server(self, message, sender, ctx):
        await self.reconfigure(message, True)

    async def on_remove_server(self, message, sender, ctx):
        await self.reconfigure(message, False)
