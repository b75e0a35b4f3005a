"""Breaks "right again within three seconds ... after a broken connection has come back": doubles its pause after each
failure, up to half a minute, and sleeps on when the server is there again."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    pause = 0.5
    while True:
        try:
            found, revision = read(url, prefix)
            for key in table.keys() - found.keys():
                del table[key]
            table.update(found)
            pause = 0.5
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except Compacted:
            continue
        except OSError:
            time.sleep(pause)
            pause = min(30, pause * 2)
