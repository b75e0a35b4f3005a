"""A node for the txn-list-append and txn-rw-register workloads, which forwards all transactions to the first node.

Flaws:
    alone: Every node runs transactions on its own data.
    aborts: Every fourth transaction takes effect but is reported as aborted.
    reorders: The reply lists the operations in reverse order.
"""

from wire import FLAW, Wire

lists = {}
registers = {}
count = 0


def perform(steps):
    results = []
    for kind, key, value in steps:
        if kind == "append":
            lists.setdefault(key, []).append(value)
        elif kind == "w":
            registers[key] = value
        else:
            value = list(lists[key]) if key in lists else registers.get(key)
        results.append([kind, key, value])
    return results


def txn(body, sender):
    global count
    first = min([node.me, *node.peers])
    if node.me != first and FLAW != "alone":
        node.request(first, {"type": "txn", "txn": body["txn"]}, lambda reply: node.reply(sender, body, reply))
        return None
    count += 1
    results = perform(body["txn"])
    if FLAW == "aborts" and count % 4 == 0:
        return {"type": "error", "code": 30, "text": "conflict"}
    return {"type": "txn_ok", "txn": results[::-1] if FLAW == "reorders" else results}


node = Wire(txn=txn)
node.run()
