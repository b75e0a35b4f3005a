from collections import Counter, defaultdict


def index(lines, k):
    def best_of(part):
        counts = defaultdict(Counter)
        for page, text in part:
            for word in text.split():
                counts[word][page] += 1
        for word, pages in counts.items():
            yield word, Counter(dict(sorted(pages.items(), key=lambda one: (-one[1], one[0]))[:k]))

    return (
        lines.mapPartitions(best_of)
        .reduceByKey(lambda some, others: some + others)
        .mapValues(lambda pages: sorted(pages, key=lambda page: (-pages[page], page))[:k])
    )
