"""The example of exercise 05.3 agrees with the reference solution."""

import re

from labsupport import Crash, Faults, Node, World
from tests.lessons.copied import cell


def test_the_log_gives_the_replies_in_the_statements_table(capsys):
    names = {"__name__": __name__}
    for cell_id in ("log-messages", "log-commits", "x-05-3"):
        exec(cell("05", cell_id), names)
    rows = re.findall(r"^\| `(n\d)` \| `(.+)` \| `(.+)` \|$", cell("05", "x-05-3-text"), re.MULTILINE)

    class Client(Node):
        async def on_start(self, ctx):
            for node, request, _ in rows:
                print(await ctx.rpc(node, eval(request, names), timeout_s=1))
                await ctx.sleep(1)

    faults = Faults(plan=[Crash("n1", at_s=3.5, restart_after_s=None)])
    World(names["Log"], nodes=2, seed=1, clients={"client": Client}, faults=faults).run(until_s=10)
    assert len(rows) == 6
    assert capsys.readouterr().out.splitlines() == [str(eval(reply, names)) for _, _, reply in rows]
