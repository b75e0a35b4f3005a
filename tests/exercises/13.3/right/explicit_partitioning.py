"""Shuffles by partitionBy and does the rest inside the parts: sums before and after the first, the best k around the
second."""

from collections import Counter
from itertools import groupby, islice


def index(lines, k):
    def sums(part):
        counts = Counter()
        for key, n in part:
            counts[key] += n
        return counts.items()

    def best(part):
        for word, pairs in groupby(sorted(part), key=lambda pair: pair[0]):
            yield word, [entry for _, entry in islice(pairs, k)]

    parts = lines.getNumPartitions()
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.mapPartitions(sums).partitionBy(parts).mapPartitions(sums)
    ranked = counts.map(lambda pair: (pair[0][0], (-pair[1], pair[0][1])))
    sent = ranked.mapPartitions(best).partitionBy(parts)
    return sent.flatMapValues(iter).mapPartitions(best).mapValues(lambda top: [page for _, page in top])
