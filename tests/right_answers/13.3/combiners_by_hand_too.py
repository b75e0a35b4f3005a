"""No reduceByKey: each part counts, partitionBy brings the counts together, and each part then sends only its
best k of each word into a groupByKey."""

from collections import Counter, defaultdict


def index(lines, k):
    def count(part):
        return Counter((word, page) for page, text in part for word in text.split()).items()

    def local_best(part):
        totals, by_word = Counter(), defaultdict(list)
        for key, times in part:
            totals[key] += times
        for (word, page), times in totals.items():
            by_word[word].append((-times, page))
        for word, entries in by_word.items():
            for entry in sorted(entries)[:k]:
                yield word, entry

    candidates = lines.mapPartitions(count).partitionBy(max(1, lines.getNumPartitions())).mapPartitions(local_best)
    return candidates.groupByKey().mapValues(lambda entries: [page for _, page in sorted(entries)[:k]])
