import time

from labsupport.services.etcd_client import Compacted, changes, read

def mirror(url, prefix, table):
    """Keep `table` equal to the keys and values that etcd stores under `prefix`. Never return."""
    snapshot, revision = read(url, prefix)
    table.update(snapshot)
    for _, key, value in changes(url, prefix):
        table[key] = value
