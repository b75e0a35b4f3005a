from operator import add

def rank(candidate):
    """Return the sort key of a (page, count) pair, with which the best page comes first."""
    page, count = candidate
    return -count, page

def index(lines, k):
    """Return an RDD of (word, pages) with the k pages on which each word occurs most often."""
    def occurrences(line):
        page, text = line
        return [((word, page), 1) for word in text.split()]

    def key_by_word(entry):
        (word, page), count = entry
        return word, (page, count)

    def top_k(candidates):
        return sorted(candidates, key=rank)[:k]

    counts = lines.flatMap(occurrences).reduceByKey(add)
    top_pages = counts.map(key_by_word).groupByKey().mapValues(top_k)
    return top_pages.mapValues(lambda candidates: [page for page, _ in candidates])
