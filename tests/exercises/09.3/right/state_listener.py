"""The first works without asking, until a listener tells of any change of the connection; then it looks again."""

import threading
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def insist(call, *args, **kwargs):
    while True:
        try:
            return call(*args, **kwargs)
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)


def leave(client, path):
    try:
        insist(client.delete, path)
    except NoNodeError:
        pass


def stand_in_line(client, work):
    me, changed = uuid.uuid4().hex, threading.Event()

    def wake(what):
        changed.set()

    client.add_listener(wake)
    try:
        while True:
            changed.clear()
            try:
                client.sync("/line")
                line = sorted(client.get_children("/line"), key=lambda name: int(name.rsplit("-", 1)[1]))
                mine = [name for name in line if name.startswith(me)]
                if not mine:
                    client.create(f"/line/{me}-", ephemeral=True, sequence=True)
                elif ahead := line.index(mine[0]):
                    client.get(f"/line/{line[ahead - 1]}", watch=wake)
                    changed.wait()
                else:
                    while not changed.is_set():
                        if not work():
                            return leave(client, f"/line/{mine[0]}")
            except NoNodeError:
                pass
            except (ConnectionLoss, SessionExpiredError):
                time.sleep(0.1)
    finally:
        client.remove_listener(wake)
