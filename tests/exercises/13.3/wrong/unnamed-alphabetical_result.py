"""Finds the right k pages but lists them by name, so the most frequent one does not come first."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: sorted(page for _, page in top[:k]))
