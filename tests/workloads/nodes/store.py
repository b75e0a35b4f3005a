"""A node for the lin-kv workload, which forwards every request to Maelstrom's lin-kv service.

With the flaw `alone`, each node serves requests from its own data instead.
"""

from wire import FLAW, Wire

values = {}


def forward(body, sender):
    request = {key: value for key, value in body.items() if key != "msg_id"}

    def on_reply(reply):
        node.reply(sender, body, {key: value for key, value in reply.items() if key != "in_reply_to"})

    node.request("lin-kv", request, on_reply)


def serve_locally(body, sender):
    key = body["key"]
    if body["type"] == "write":
        values[key] = body["value"]
    elif key not in values:
        return {"type": "error", "code": 20, "text": "no such key"}
    elif body["type"] == "cas":
        if values[key] != body["from"]:
            return {"type": "error", "code": 22, "text": "another value"}
        values[key] = body["to"]
    else:
        return {"type": "read_ok", "value": values[key]}
    return {"type": f"{body['type']}_ok"}


handler = serve_locally if FLAW == "alone" else forward
node = Wire(read=handler, write=handler, cas=handler)
node.run()
