"""The lists are cut by the count alone, so of equals those stay that came first."""

from operator import add


def index(lines, k):
    def most_frequent(some, others):
        return sorted(some + others, key=lambda one: -one[0])[:k]

    counts = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()]).reduceByKey(add)
    pages = counts.map(lambda one: (one[0][0], [(one[1], one[0][1])])).reduceByKey(most_frequent)
    return pages.mapValues(lambda found: [page for _, page in sorted(found, key=lambda one: (-one[0], one[1]))])
