"""Uses reduceByKey, but cuts the list to k only at the end: all pages of a word still travel to one process."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b))
    return best.mapValues(lambda top: [page for _, page in top[:k]])
