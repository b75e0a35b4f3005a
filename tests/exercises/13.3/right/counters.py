"""Each part counts its lines in dictionaries; heaps keep the best pages of each word."""

import heapq
from collections import Counter


def index(lines, k):
    def count(part):
        return Counter((word, page) for page, text in part for word in text.split()).items()

    def smallest(some, others):
        return heapq.nsmallest(k, [*some, *others])

    sums = lines.mapPartitions(count).foldByKey(0, lambda a, b: a + b)
    ranked = sums.map(lambda one: (one[0][0], (-one[1], one[0][1])))
    best = ranked.aggregateByKey([], lambda pages, page: smallest(pages, [page]), smallest)
    return best.map(lambda one: (one[0], [page for _, page in one[1]]))
