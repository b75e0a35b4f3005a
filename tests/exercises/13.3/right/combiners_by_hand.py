"""Combines by hand in each part with mapPartitions, so that groupByKey carries only sums, and then only the best
k."""

from collections import Counter, defaultdict


def index(lines, k):
    def count(part):
        return Counter((word, page) for page, text in part for word in text.split()).items()

    def best(part):
        pages = defaultdict(list)
        for (word, page), n in part:
            pages[word].append((-n, page))
        for word, entries in pages.items():
            for entry in sorted(entries)[:k]:
                yield word, entry

    counts = lines.mapPartitions(count).groupByKey().mapValues(sum)
    return counts.mapPartitions(best).groupByKey().mapValues(lambda found: [page for _, page in sorted(found)[:k]])
