"""Chooses the best after a groupByKey: one process gets all pages of a common word."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.groupByKey().mapValues(lambda lists: sorted(entry for (entry,) in lists))
    return best.mapValues(lambda top: [page for _, page in top[:k]])
