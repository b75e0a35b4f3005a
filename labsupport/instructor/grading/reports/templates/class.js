// Add sorting and search to the class page. Without this script, the page shows all rows sorted by name.
"use strict";

const collator = new Intl.Collator(undefined, { numeric: true, sensitivity: "base" });

function sortRows(table, header) {
  const ascending = header.getAttribute("aria-sort") !== "ascending";
  for (const other of table.tHead.rows[0].cells) other.removeAttribute("aria-sort");
  header.setAttribute("aria-sort", ascending ? "ascending" : "descending");
  const numeric = header.classList.contains("n");
  const entries = [...table.tBodies[0].rows].map((row) => {
    const text = row.cells[header.cellIndex].textContent.trim();
    // A cell without a number, such as an undecided mark, sorts below 0.
    return { row, text, value: Number.isNaN(parseFloat(text)) ? -1 : parseFloat(text) };
  });
  const compare = (a, b) => (numeric ? a.value - b.value : collator.compare(a.text, b.text));
  entries.sort((a, b) => (ascending ? compare(a, b) : compare(b, a)));
  table.tBodies[0].replaceChildren(...entries.map((entry) => entry.row));
}

for (const table of document.querySelectorAll("table.sortable")) {
  for (const header of table.tHead.rows[0].cells) {
    const button = document.createElement("button");
    button.append(...header.childNodes);
    button.addEventListener("click", () => sortRows(table, header));
    header.append(button);
  }
}

function plain(text) {
  return text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase();
}

const search = document.getElementById("search");
const rows = [...document.getElementById("marks").tBodies[0].rows].map((row) => ({ row, text: plain(row.textContent) }));
search.hidden = false;
search.querySelector("input").addEventListener("input", (event) => {
  const words = plain(event.target.value).split(/\s+/);
  for (const { row, text } of rows) row.hidden = !words.every((word) => text.includes(word));
  const shown = rows.filter(({ row }) => !row.hidden).length;
  search.querySelector("[role=status]").textContent = `${shown} of ${rows.length} learners`;
});
