"""The margin is 1.1, which is just below 1.05 / 0.95."""

from tests.lessons import replication_reference as reference


class Origin(reference.Origin):
    HONOR_S = 1.1


Cache = reference.Cache
