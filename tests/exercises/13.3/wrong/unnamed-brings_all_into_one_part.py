"""Brings all lines into one part first, "because a page's lines may lie in different ones": one process gets all of
them.
"""

from collections import Counter, defaultdict


def index(lines, k):
    def of_all(part):
        pages = defaultdict(Counter)
        for page, text in part:
            pages[page].update(text.split())
        words = defaultdict(list)
        for page, counts in pages.items():
            for word, count in counts.items():
                words[word].append((-count, page))
        for word, found in words.items():
            yield word, [page for _, page in sorted(found)[:k]]

    return lines.coalesce(1).mapPartitions(of_all)
