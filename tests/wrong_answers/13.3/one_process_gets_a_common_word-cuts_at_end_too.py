"""The second reduceByKey merges without cutting to k, so all pages of a common word travel to one process."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b))
    return best.mapValues(lambda top: [page for _, page in top[:k]])
