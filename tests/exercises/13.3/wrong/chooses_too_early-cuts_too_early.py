"""Each part keeps its best k before the counts are complete, so a page that is spread over parts can lose its place."""

from collections import Counter, defaultdict
from operator import add


def index(lines, k):
    def local_best(part):
        by_word = defaultdict(Counter)
        for page, text in part:
            for word in text.split():
                by_word[word][page] += 1
        for word, pages in by_word.items():
            for page in sorted(pages, key=lambda page: (-pages[page], page))[:k]:
                yield (word, page), pages[page]

    counts = lines.mapPartitions(local_best).reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
