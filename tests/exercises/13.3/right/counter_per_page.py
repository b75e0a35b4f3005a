"""Adds up one Counter for each page, then turns them round and folds the best k pages of each word."""

from collections import Counter
from operator import add


def index(lines, k):
    pages = lines.mapValues(lambda text: Counter(text.split())).reduceByKey(add)
    ranked = pages.flatMap(lambda pair: [(word, [(-n, pair[0])]) for word, n in pair[1].items()])
    best = ranked.foldByKey([], lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top])
