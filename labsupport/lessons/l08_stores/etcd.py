"""Read and watch keys in etcd by its JSON gateway, for the notebooks of lessons 08 to 10, and for exercise 08.2.

The gateway and its fields: https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/.
"""

from __future__ import annotations

import base64
import contextlib
import http.client
import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

PATIENCE_S = 2.0  # for an answer; a watch may then be silent for as long as nothing changes


class Compacted(Exception):
    """The history from there on is gone; `revision` is the oldest one that is left."""

    def __init__(self, revision: int) -> None:
        super().__init__(f"compacted up to revision {revision}")
        self.revision = revision


def ask(url: str, path: str, patience_s: float | None = None, **body: Any) -> dict[str, Any]:
    """One request to the gateway.

    Raises:
        OSError: the connection has broken, nobody answers, or etcd says that it cannot do this now.
    """
    with _post(url, path, body, patience_s) as (_, answer):
        found = json.loads(answer.read())
        if answer.status != http.client.OK:
            raise ConnectionError(found.get("message") or found.get("error"))
        return found


def put(url: str, key: str, value: str, patience_s: float | None = None) -> int:
    """Write a key; the store's revision after it."""
    return int(ask(url, "kv/put", patience_s, key=coded(key), value=coded(value))["header"]["revision"])


def delete(url: str, key: str) -> int:
    """Delete a key; the store's revision after it."""
    return int(ask(url, "kv/deleterange", key=coded(key))["header"]["revision"])


def compact(url: str, revision: int) -> None:
    """Forget what was before a revision, but for the newest value of each key."""
    ask(url, "kv/compaction", revision=revision, physical=True)


def read(url: str, prefix: str, serializable: bool = False) -> tuple[dict[str, str], int]:
    """All keys that begin with a prefix, and the store's revision at which they are what they are.

    A serializable read is answered by that node alone; another one only if it still belongs to a majority.
    """
    answer = ask(url, "kv/range", **keys_with(prefix), serializable=serializable)
    found = {text(pair["key"]): text(pair.get("value", "")) for pair in answer.get("kvs", ())}
    return found, int(answer["header"]["revision"])


def changes(url: str, prefix: str, revision: int = 0) -> Iterator[tuple[int, str, str | None]]:
    """Watch a prefix: for each change its revision, the key, and the new value, which is None after a deletion.

    Args:
        url: of a node.
        prefix: with which the keys begin.
        revision: the first one that is wanted; 0 means from now on.

    Raises:
        OSError: the connection has broken, or nobody answers.
        Compacted: what was asked for is gone.
    """
    wanted = {"create_request": {**keys_with(prefix), "start_revision": revision}}
    with _post(url, "watch", wanted) as (connection, answer):
        for line in answer:
            connection.sock.settimeout(None)
            found = json.loads(line)["result"]
            if found.get("canceled"):
                raise Compacted(int(found.get("compact_revision", 0)))
            for event in found.get("events", ()):
                pair = event["kv"]
                value = None if event.get("type") == "DELETE" else text(pair.get("value", ""))
                yield int(pair["mod_revision"]), text(pair["key"]), value
        raise ConnectionError("the watch has ended")


@contextlib.contextmanager
def _post(
    url: str, path: str, body: dict[str, Any], patience_s: float | None = None
) -> Iterator[tuple[http.client.HTTPConnection, http.client.HTTPResponse]]:
    address = urlsplit(url)
    assert address.hostname
    timeout_s = PATIENCE_S if patience_s is None else patience_s
    connection = http.client.HTTPConnection(address.hostname, address.port, timeout=timeout_s)
    try:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        yield connection, connection.getresponse()
    except http.client.HTTPException as error:
        raise ConnectionError(str(error)) from error
    finally:
        connection.close()


def keys_with(prefix: str) -> dict[str, Any]:
    """How a request names all keys that begin with a prefix."""
    return {"key": coded(prefix), "range_end": coded(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


def coded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def text(coded: str) -> str:
    return base64.b64decode(coded).decode()
