"""The origin waits for exactly one term."""

from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import LEASE_S


class Origin(reference.Origin):
    HONOR_S = LEASE_S


Cache = reference.Cache
