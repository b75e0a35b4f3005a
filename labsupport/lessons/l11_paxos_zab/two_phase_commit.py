"""The messages of two-phase commit.

They have a module of their own because Paxos also has a `Prepare` and ZAB also has a `Commit`, and lesson 11 uses all
three protocols in one notebook.
"""

from labsupport.node.messages import message


@message
class Prepare:
    """The coordinator's request for a participant's vote. The response is `Prepared` or `Aborted`.

    This example shows both phases without failures. A real coordinator and its participants must also save their
    decision and their votes before they send them.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l11_paxos_zab import two_phase_commit as tpc
    >>> class Coordinator(Node):
    ...     async def on_start(self, ctx):
    ...         votes = [await ctx.rpc(participant, tpc.Prepare()) for participant in ctx.peers]
    ...         print(votes)
    ...         is_unanimous = all(isinstance(vote, tpc.Prepared) for vote in votes)
    ...         for participant in ctx.peers:
    ...             ctx.send(participant, tpc.Commit() if is_unanimous else tpc.Abort())
    >>> class Participant(Node):
    ...     def on_prepare(self, message, sender, ctx):
    ...         ctx.reply(message, tpc.Aborted() if ctx.me == "bank" else tpc.Prepared())
    ...     def on_commit(self, message, sender, ctx):
    ...         self.outcome = "committed"
    ...     def on_abort(self, message, sender, ctx):
    ...         self.outcome = "aborted"
    >>> world = World({"coordinator": Coordinator, "shop": Participant, "bank": Participant})
    >>> world.run()
    [Prepared(), Aborted()]
    >>> world["shop"].outcome
    'aborted'
    """


@message
class Prepared:
    """A yes vote: the participant promises to commit if the coordinator decides so. See the example of `Prepare`."""


@message
class Aborted:
    """A no vote: the participant has aborted its part of the transaction. See the example of `Prepare`."""


@message
class Commit:
    """The coordinator's decision to commit. See the example of `Prepare`."""


@message
class Abort:
    """The coordinator's decision to abort. See the example of `Prepare`."""
