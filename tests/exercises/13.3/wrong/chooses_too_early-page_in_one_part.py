"""Counts within each part and never adds across parts: a spread page is ranked by its pieces, and may stand twice."""

from collections import Counter


def index(lines, k):
    def count(part):
        return Counter((word, page) for page, text in part for word in text.split()).items()

    counts = lines.mapPartitions(count)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
