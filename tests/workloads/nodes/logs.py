"""A single node for the kafka workload.

Flaws:
    reuses: Every seventh send overwrites the previous offset.
    loses: Every seventh send is acknowledged but not stored.
    skips: A poll omits its second message.
    forgets: A poll returns only the first three offsets of a log.
"""

from wire import FLAW, Wire

logs = {}
committed = {}
count = 0


def send(body, sender):
    global count
    count += 1
    log = logs.setdefault(body["key"], {})
    offset = len(log)
    if FLAW == "reuses" and offset and count % 7 == 0:
        offset -= 1
    log[offset] = body["msg"]
    if FLAW == "loses" and count % 7 == 0:
        log[offset] = None
    return {"type": "send_ok", "offset": offset}


def poll(body, sender):
    by_key = {}
    for key, start in body["offsets"].items():
        log = logs.get(key, {})
        messages = [[offset, log[offset]] for offset in sorted(log) if offset >= start and log[offset] is not None]
        if FLAW == "skips":
            messages = messages[:1] + messages[2:]
        if FLAW == "forgets":
            messages = [pair for pair in messages if pair[0] < 3]
        by_key[key] = messages[:5]
    return {"type": "poll_ok", "msgs": by_key}


def commit_offsets(body, sender):
    committed.update(body["offsets"])
    return {"type": "commit_offsets_ok"}


def list_committed_offsets(body, sender):
    by_key = {key: committed[key] for key in body["keys"] if key in committed}
    return {"type": "list_committed_offsets_ok", "offsets": by_key}


Wire(send=send, poll=poll, commit_offsets=commit_offsets, list_committed_offsets=list_committed_offsets).run()
