"""Counts with foldByKey, then keeps the best k (page, count) of each word with aggregateByKey and nsmallest."""

import heapq
from operator import add


def index(lines, k):
    def best(entries):
        return heapq.nsmallest(k, entries, key=lambda entry: (-entry[1], entry[0]))

    return (
        lines.flatMapValues(str.split)
        .map(lambda page_word: (page_word, 1))
        .foldByKey(0, add)
        .map(lambda item: (item[0][1], (item[0][0], item[1])))
        .aggregateByKey([], lambda top, entry: best([*top, entry]), lambda a, b: best(a + b))
        .mapValues(lambda top: [page for page, _ in top])
    )
