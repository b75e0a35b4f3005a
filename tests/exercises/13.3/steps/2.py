from collections import Counter
from operator import add

def rank(candidate):
    """Return the sort key of a (page, count) pair, with which the best page comes first."""
    page, count = candidate
    return -count, page

def index(lines, k):
    """Return an RDD of (word, pages) with the k pages on which each word occurs most often."""
    def occurrences(line):
        page, text = line
        return [(word, page) for word in text.split()]

    def top_k(pages):
        candidates = Counter(pages).items()
        return sorted(candidates, key=rank)[:k]

    top_pages = lines.flatMap(occurrences).groupByKey().mapValues(top_k)
    return top_pages.mapValues(lambda candidates: [page for page, _ in candidates])
