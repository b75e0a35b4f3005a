"""Does not watch at all: reads everything twice a second and corrects the differences. The text asks for a copy that
is right within three seconds, not for a watch."""

import time

from labsupport.services.etcd_client import read


def mirror(url, prefix, table):
    while True:
        try:
            found, _ = read(url, prefix)
        except OSError:
            pass
        else:
            for key in table.keys() - found.keys():
                del table[key]
            table.update(found)
        time.sleep(0.5)
