"""Run a Maelstrom echo node. The optional first argument selects an unusual or faulty behavior."""

import json
import sys

behavior = sys.argv[1] if len(sys.argv) > 1 else ""
name = None


def send(dest, body, **more):
    print(json.dumps({"src": name, "dest": dest, "body": body, **more}), flush=True)


if behavior == "talks early":
    send("n1", {"type": "tick"})
if behavior == "dies early":
    print("I have no licence", file=sys.stderr)
    sys.exit(3)
for line in sys.stdin:
    received = json.loads(line)
    source, body = received["src"], received["body"]
    kind, number = body["type"], body.get("msg_id")
    if kind == "init" and behavior == "asks first":
        name, names, starter = body["node_id"], body["node_ids"], source
        send("lin-kv", {"type": "write", "key": name, "value": 1, "msg_id": 7})
    elif kind == "write_ok":
        send(starter, {"type": "init_ok", "in_reply_to": 1})
    elif kind == "init" and behavior != "deaf":
        name, names = body["node_id"], body["node_ids"]
        send(source, {"type": "init_ok", "in_reply_to": number})
        send("n1", {"type": "tick", "in_reply_to": None})
        if behavior == "stray":
            print("Hello, I am a node!", flush=True)
            print('{"src": "n1", "dest": "n2"', flush=True)
            print('{"src": "n1", "dest": "n2", "body": 7}', flush=True)
            sys.stdout.buffer.write(b"[1, 2]\n\n\xff\n")
            sys.stdout.flush()
    elif kind == "echo" and behavior == "proxy" and name != names[-1]:
        # Forward the request with the client as its source, as Maelstrom's own Raft does.
        send(names[-1], body, src=source, id=7)
    elif kind == "echo" and behavior == "nameless":
        send(source, {"type": "echo_ok", "echo": body["echo"], "in_reply_to": number}, src=None)
    elif kind == "echo" and behavior == "lost":
        send("nobody", {"type": "tick"})
        send(source, {"type": "echo_ok", "echo": body["echo"], "in_reply_to": number})
    elif kind == "echo" and behavior == "dies":
        print(f"cannot echo {body['echo']}", file=sys.stderr)
        sys.exit(1)
    elif kind == "echo" and behavior == "twice":
        for _ in range(2):
            send(source, {"type": "echo_ok", "echo": body["echo"], "in_reply_to": number})
        send(source, {"type": "tick", "in_reply_to": [1]})
    elif kind == "echo":
        send(source, {"type": "echo_ok", "echo": body["echo"], "in_reply_to": number})
