"""`Linearizable`: what clients were told must look as if there were one object, and one request at a time."""

from __future__ import annotations

from labsupport.checkers.linearizability import linearizable
from labsupport.sim.core import Core, Property


class Linearizable(Property):
    """A property for `World` and `explore`: an order of all operations explains every answer that a client got.

    The nodes are to behave like a register for each key, which is None at first. Clients write every value once, and
    record their operations with ``ctx.call``, ``ctx.returned``, ``ctx.refused`` and ``ctx.gave_up``.

    >>> explore(Store, clients={"c1": Reader, "c2": Writer}, properties=[Linearizable()])  # doctest: +SKIP
    >>> world.run(until_s=10) or world.finish()  # doctest: +SKIP
    """

    def at_end(self, world: Core) -> str:
        finding = linearizable(world.trace.history())
        return "" if finding else finding.summary
