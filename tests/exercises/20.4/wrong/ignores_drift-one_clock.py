"""The margin allows for only one clock's drift."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S


class Origin(reference.Origin):
    HONOR_S = 1.05 * LEASE_S


Cache = reference.Cache
