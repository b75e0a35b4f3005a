"""Sorts by count alone, so of equals the one that came first wins, whatever the alphabet says."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b, key=lambda entry: entry[0])[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
