"""The code that several wrong answers to 09.1 share. Each adds its own mistake with `edited_answer`."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None  # None: there is no leader at the moment


@message
class Election:
    pass


@message
class Alive:
    pass


@message
class Coordinator:
    pass


class Bully(Node):
    def on_start(self, ctx):
        self.leader = None
        self.elect(ctx)

    def elect(self, ctx):
        self.leader = None
        ctx.cancel_timer("say it again")
        for peer in ctx.peers:
            if peer > ctx.me:
                ctx.send(peer, Election())
        ctx.set_timer("nobody above", 0.1)

    def on_election(self, message, sender, ctx):
        ctx.send(sender, Alive())
        if self.leader == ctx.me:
            ctx.send(sender, Coordinator())

    def on_alive(self, message, sender, ctx):
        if self.leader is None:
            ctx.cancel_timer("nobody above")
            ctx.set_timer("silence", 0.5)

    def on_coordinator(self, message, sender, ctx):
        if sender > ctx.me:
            self.leader = sender
            ctx.cancel_timer("nobody above")
            ctx.cancel_timer("say it again")
            ctx.set_timer("silence", 0.8)

    def on_timer(self, name, ctx):
        if name == "silence":
            self.elect(ctx)
        else:
            self.leader = ctx.me
            for peer in ctx.peers:
                ctx.send(peer, Coordinator())
            ctx.set_timer("say it again", 0.3)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
