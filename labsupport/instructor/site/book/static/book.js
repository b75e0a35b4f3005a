// Make the book's pages interactive. lesson_page.py describes the `tag_` classes that connect the cells of a prediction.
(() => {
  const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
  const cellsTagged = tag => [...document.getElementsByClassName(`tag_${tag}`)];

  // ------------------------------------------------------------------------------------------------------ predictions

  // The key includes the page's path, because several sites can share one origin, as they do on GitHub Pages.
  const storageKey = name => `prediction:${location.pathname}:${name}`;

  function storedGuess(name) {
    try {
      return localStorage.getItem(storageKey(name));
    } catch {
      return null; // The browser does not allow storage.
    }
  }

  function storeGuess(name, guess) {
    try {
      localStorage.setItem(storageKey(name), guess);
    } catch {
      // The browser does not allow storage, so the prediction lasts only until the page is closed.
    }
  }

  // Return the text below a cell, up to the next cell or heading. Below a result, that text discusses the result.
  function textBelow(cell) {
    const next = cell.nextElementSibling;
    return next && !next.matches(".cell, section") ? [next, ...textBelow(next)] : [];
  }

  function setUpPrediction(fieldset) {
    const name = fieldset.dataset.name;
    const question = fieldset.querySelector("legend span").textContent;
    const waiting = cellsTagged(`awaits-${name}`);
    const status = make("p", { className: "book-status", role: "status" });
    fieldset.append(status);
    const discussion = waiting.filter(cell => cell.classList.contains(`tag_result-of-${name}`)).flatMap(textBelow);
    for (const block of discussion) {
      block.classList.add("book-blurred");
      block.addEventListener("click", reveal);
    }
    const allRows = [...document.querySelectorAll(".tag_all-predictions tbody tr")];
    const summaryRows = allRows.filter(row => row.cells[0].textContent === question.replaceAll("`", ""));
    for (const row of summaryRows) row.classList.add("book-unanswered");

    function reveal() {
      for (const block of discussion) block.classList.remove("book-blurred");
      for (const row of summaryRows) row.classList.remove("book-unanswered");
      for (const cell of waiting) {
        cell.classList.remove("tag_concealed");
        cell.querySelector(".book-placeholder")?.remove();
      }
    }

    function showGuess(guess) {
      reveal();
      const ownRows = cellsTagged(`result-of-${name}`).flatMap(cell => [...cell.querySelectorAll("tbody tr")].slice(-1));
      const guessCells = [...ownRows.map(row => row.cells[0]), ...summaryRows.map(row => row.cells[1])];
      for (const cell of guessCells) {
        const isRight = cell.nextElementSibling.textContent === guess.replaceAll("`", "");
        cell.textContent = isRight ? `✓ ${guess}` : guess;
      }
      status.textContent = waiting.length ? "The result is now shown below." : "";
    }

    for (const cell of waiting) {
      const button = make("button", { type: "button", textContent: "show it now" });
      const placeholder = make("p", { className: "book-placeholder" });
      const what = cell.classList.contains(`tag_result-of-${name}`) ? "the explanation" : "this output";
      placeholder.append(`Make your prediction above to see ${what}, or `, button, ".");
      button.addEventListener("click", () => {
        reveal();
        // The button has been removed, so move the keyboard focus to what it revealed.
        const output = cell.querySelector(".cell_output");
        output.tabIndex = -1;
        output.focus({ preventScroll: true });
      });
      cell.append(placeholder);
    }

    fieldset.addEventListener("change", event => {
      storeGuess(name, event.target.value);
      showGuess(event.target.value);
    });
    // An option may have been reworded since the reader chose it.
    const formerly = new Map(Object.entries(JSON.parse(fieldset.dataset.formerly ?? "{}")));
    const stored = storedGuess(name);
    const earlier = [...fieldset.elements].find(option => option.value === (formerly.get(stored) ?? stored));
    if (earlier) {
      earlier.checked = true;
      showGuess(earlier.value);
    }
  }

  document.querySelectorAll(".lab-question").forEach(setUpPrediction);

  // The landing page shows the run of the bug that the visitor has chosen.
  document.querySelectorAll(".landing-bugs input").forEach((choice, chosen) => {
    choice.addEventListener("change", () => {
      document.querySelectorAll(".landing-bug").forEach((run, index) => { run.hidden = index !== chosen; });
    });
  });

  // ------------------------------------------------------------------------------------------------------------ theme

  // The diagrams choose their colors by the attribute that JupyterLab sets for its themes.
  const prefersDark = matchMedia("(prefers-color-scheme: dark)");
  function mirrorTheme() {
    const theme = document.body.dataset.theme;
    document.body.dataset.jpThemeLight = theme === "light" || (theme !== "dark" && !prefersDark.matches);
  }
  new MutationObserver(mirrorTheme).observe(document.body, { attributeFilter: ["data-theme"] });
  prefersDark.addEventListener("change", mirrorTheme);
  mirrorTheme();

  // --------------------------------------------------------------------------------------------------- accessibility

  // myst-nb's generic label would replace the visible text of a collapsed cell for screen readers.
  document.querySelectorAll("details.hide > summary").forEach(summary => summary.removeAttribute("aria-label"));

  // A keyboard can scroll an element only if the element can take the focus.
  const observer = new ResizeObserver(entries => {
    for (const { target } of entries) {
      if (target.scrollWidth > target.clientWidth) target.tabIndex = 0;
      else target.removeAttribute("tabindex");
    }
  });
  const scrollable = ".highlight pre, .table-wrapper, .lab-card, .lab-states, .text_html, .landing-exhibit, p:has(> img)";
  document.querySelectorAll(scrollable).forEach(element => observer.observe(element));
})();

// The sidebar is taller than the window, so the entry of a later lesson or of the manual would be out of sight.
{
  const sidebar = document.querySelector(".sidebar-scroll");
  const entry = sidebar?.querySelector(".current-page > a")?.getBoundingClientRect();
  if (entry && entry.bottom > innerHeight) sidebar.scrollBy({ top: entry.top - innerHeight / 2, behavior: "instant" });
}
