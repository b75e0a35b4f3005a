"""Returns when the connection breaks."""

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    while True:
        try:
            found, revision = read(url, prefix)
            for key in set(table) - set(found):
                del table[key]
            table.update(found)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except (OSError, Compacted):
            return
