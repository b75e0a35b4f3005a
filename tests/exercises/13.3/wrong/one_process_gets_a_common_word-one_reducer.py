"""Adds the counts up in a single part, so one process is sent all counts, and all pages of every word."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add, numPartitions=1)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
