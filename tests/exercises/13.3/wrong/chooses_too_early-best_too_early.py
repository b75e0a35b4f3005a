"""Each part sends its best k before the counts are complete: a page whose lines lie in several parts loses counts."""

from collections import Counter, defaultdict
from operator import add


def index(lines, k):
    def local_best(part):
        pages = defaultdict(Counter)
        for page, text in part:
            for word in text.split():
                pages[word][page] += 1
        for word, found in pages.items():
            for page, n in sorted(found.items(), key=lambda item: (-item[1], item[0]))[:k]:
                yield (word, page), n

    counts = lines.mapPartitions(local_best).reduceByKey(add)
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
