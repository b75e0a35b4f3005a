"""Counts each line with a Counter, adds up by foldByKey, and keeps the best k by aggregateByKey and heapq."""

import heapq
from collections import Counter
from operator import add


def index(lines, k):
    def count(line):
        page, text = line
        return [((page, word), n) for word, n in Counter(text.split()).items()]

    def best(entries):
        return heapq.nsmallest(k, entries, key=lambda entry: (-entry[1], entry[0]))

    return (
        lines.flatMap(count)
        .foldByKey(0, add)
        .map(lambda pair: (pair[0][1], (pair[0][0], pair[1])))
        .aggregateByKey([], lambda top, entry: best([*top, entry]), lambda a, b: best(a + b))
        .mapValues(lambda top: [page for page, _ in top])
    )
