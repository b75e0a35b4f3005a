from collections import Counter, defaultdict


def index(lines, k):
    counts = defaultdict(Counter)
    for page, text in lines.collect():
        for word in text.split():
            counts[word][page] += 1
    found = [(word, sorted(pages, key=lambda page: (-pages[page], page))[:k]) for word, pages in counts.items()]
    return lines.context.parallelize(found)
