// Adapt Sphinx's search. It finds an exercise by its ID, and it previews, opens and highlights passages of the text.
/* global Search, SphinxHighlight, _highlightText */
(() => {
  const EXERCISE_ID = /\b(?:\d\d?|t)\.\d+\b/i;
  const EXERCISE_SCORE = 100; // Sphinx gives a matching title 15.
  const PREVIEW_LENGTH = 240;
  const HIGHLIGHTED_KEY = "sphinx_highlight_terms";
  const HEADING = "h1, h2, h3, h4";
  let listedSections = new Set(); // These sections are results of their own, so their page's result leads elsewhere.

  // Outputs and diagrams have no passages. Sphinx's highlighting would damage their drawings and style sheets.
  function passagesOf(page) {
    const blocks = [...page.querySelectorAll(`article :is(${HEADING}, p, summary, .line)`)];
    return blocks.filter(block => !block.closest(".no-search, .landing-exhibit, .book-placeholder"));
  }

  // ------------------------------------------------------------------------------------------------ the search page

  // Return what the forms of each word share. The stem of "retry" is "retri", and that of "hoping" is "hope".
  const beginningsOf = stems => [...stems].map(stem => stem.replace(/(?<=...)[ie]$/, ""));

  function exercisesWith(id) {
    const { alltitles, docnames, filenames, titles } = Search._index;
    const headings = Object.keys(alltitles).filter(title => title.match(EXERCISE_ID)?.[0].toLowerCase() === id);
    return headings.flatMap(heading => alltitles[heading].map(([page, anchor]) => {
      const title = `${titles[page]} > ${heading}`;
      return [docnames[page], title, anchor ? `#${anchor}` : "", null, EXERCISE_SCORE, filenames[page], "title"];
    }));
  }

  // Sphinx also lists a heading that has the query inside a word, such as "A release" for "lease".
  function isInsideWord(query, [, title, , , , , kind]) {
    const before = title.toLowerCase().split(query.toLowerCase().trim()).slice(0, -1);
    return kind === "title" && before.length > 0 && before.every(text => /[a-z]$/.test(text));
  }

  // In the glossary, a term's definition follows a cell that has only the term.
  const isTerm = (passage, patterns) =>
    passage.matches("td:first-child > p") &&
    passage.textContent.match(/[a-z]+/gi)?.every(word => patterns.some(pattern => pattern.test(word)));
  const isTitle = (passage, patterns) => passage.matches(HEADING) || isTerm(passage, patterns);

  // Return the index of the first passage with the most search terms. Among those, a heading or a term comes first.
  function bestPassage(passages, patterns) {
    const scores = passages.map(passage => {
      const count = patterns.filter(pattern => pattern.test(passage.textContent)).length;
      if (count && listedSections.has(`#${passage.closest("section")?.id}`)) return passage.matches(HEADING) ? 0.1 : 0.2;
      return count && count + (isTitle(passage, patterns) ? 0.5 : 0);
    });
    return scores.indexOf(Math.max(...scores));
  }

  function previewOfPassage(html, stems) {
    const page = new DOMParser().parseFromString(html, "text/html");
    page.querySelectorAll(".headerlink").forEach(link => link.remove());
    const passages = passagesOf(page);
    const patterns = beginningsOf(stems).map(beginning => new RegExp(`(?<![a-z])${beginning}`, "i"));
    const index = bestPassage(passages, patterns);
    // A heading says too little by itself.
    const shown = passages.slice(index, index + (isTitle(passages[index], patterns) ? 2 : 1));
    const text = shown.map(passage => passage.textContent).join(": ");
    const positions = patterns.map(pattern => text.search(pattern)).filter(position => position >= 0);
    const start = positions.length ? Math.max(0, Math.min(...positions) - PREVIEW_LENGTH / 2) : 0;
    const end = start + PREVIEW_LENGTH;

    const preview = document.createElement("p");
    preview.className = "context";
    preview.textContent = `${start ? "…" : ""}${text.slice(start, end).trim()}${end < text.length ? "…" : ""}`;
    // By then, Sphinx has put the preview below the result's link.
    queueMicrotask(() => { preview.parentElement.querySelector("a").hash = `passage-${index}`; });
    return preview;
  }

  // This listener runs before that of Sphinx's search, whose script comes later in the page.
  document.addEventListener("DOMContentLoaded", () => {
    if (typeof Search === "undefined") return;
    const { _parseQuery, _performSearch, makeSearchSummary } = Search;
    Search._parseQuery = query => {
      // Sphinx would split "T.1" into a number, which it ignores, and a letter, which it highlights everywhere.
      const [, stems, excluded, words, objects] = _parseQuery(query.replace(EXERCISE_ID, ""));
      const highlighted = new Set([...words, ...beginningsOf(stems)]);
      localStorage.setItem(HIGHLIGHTED_KEY, [...highlighted].join(" "));
      return [query, stems, excluded, highlighted, objects];
    };
    Search._performSearch = (query, ...terms) => {
      const id = query.match(EXERCISE_ID)?.[0].toLowerCase().replace(/^\d\./, "0$&") ?? "";
      const matches = _performSearch(query, ...terms).filter(result => !isInsideWord(query, result));
      // The number may also be a version or a duration. Sphinx shows the last result first.
      const results = [...matches, ...exercisesWith(id)];
      listedSections = new Set(results.map(([, , anchor]) => anchor));
      return results;
    };
    Search.makeSearchSummary = (html, stems, anchor) => {
      return anchor ? makeSearchSummary(html, stems, anchor) : previewOfPassage(html, stems);
    };
  });

  // ---------------------------------------------------------------------------------------- the page of a result

  const passages = passagesOf(document);
  const found = passages[location.hash.match(/^#passage-(\d+)$/)?.[1]];
  if (found) {
    found.id = location.hash.slice(1); // The page is still loading, so the browser scrolls to this element.
    for (let box = found.closest("details"); box; box = box.parentElement.closest("details")) box.open = true;
  }

  SphinxHighlight.highlightSearchWords = () => {
    const terms = localStorage.getItem(HIGHLIGHTED_KEY)?.match(/\S+/g) ?? [];
    localStorage.removeItem(HIGHLIGHTED_KEY);
    for (const term of terms) passages.forEach(passage => _highlightText(passage, term, "highlighted"));
  };
})();
