// Submit the forms without leaving the page, so that a refused decision keeps what was typed, and handle the keyboard.
"use strict";

const one = selector => document.querySelector(selector);
const all = selector => [...document.querySelectorAll(selector)];
const NO_REPLY = "The review did not confirm this. Look at its terminal; if it has stopped, start it again and open the new address.";

const TOO_LONG = "That is far too long for a comment or a gradebook.";
const NO_UNDO = "Alt+U takes back only the save that you have just made. Remove earlier ones under Decisions.";
const MAX_FORM_BYTES = 10_000_000; // The server closes the connection of a larger request without a reply.

// These are the keys that were pressed during a save, with Tab and Enter as "\t" and "\n".
let typedAhead = "";

async function post(action, body) {
  if (String(body).length > MAX_FORM_BYTES) return { ok: false, message: TOO_LONG };
  try {
    const response = await fetch(action, { method: "POST", body });
    return { ok: response.ok, ...(await response.json()) };
  } catch {
    return { ok: false, message: NO_REPLY };
  }
}

// Replace the page in place, because a browser drops the keys that are pressed while it loads a new document.
async function show(address) {
  const text = await fetch(address).then(response => response.text()).catch(() => "");
  const page = new DOMParser().parseFromString(text, "text/html");
  if (!page.querySelector("#saved")) {
    drafts.isFollowingLink = true;
    return location.assign(address);
  }
  const isSamePage = new URL(address, location).href === location.href;
  const search = one("[type=search]")?.value;
  const top = scrollY;
  document.title = page.title;
  document.body.replaceWith(page.body);
  history[isSamePage ? "replaceState" : "pushState"](null, "", address);
  scrollTo(0, 0);
  prepare();
  if (isSamePage && search !== undefined && one("[type=search]")) {
    fill(one("[type=search]"), search);
    scrollTo(0, top);
  }
}

function setBusy(isBusy) {
  document.body.ariaBusy = isBusy ? "true" : null;
  one("main").inert = isBusy;
}

function tell(selector, text) {
  Object.assign(one(selector), { textContent: text, hidden: false });
}

function fill(field, text) {
  field.value = text;
  field.dispatchEvent(new Event("input", { bubbles: true }));
}

document.addEventListener("submit", async event => {
  event.preventDefault();
  if (document.body.ariaBusy) return;
  const form = event.target;
  const otherAction = event.submitter?.getAttribute("formaction");
  const from = location.href;
  const focused = document.activeElement;
  const body = new URLSearchParams(new FormData(form, event.submitter));
  setBusy(true);
  const reply = await post(otherAction ?? form.getAttribute("action"), body);
  if (reply.ok && "keepsRows" in form.dataset) {
    await showRemoval(event.submitter, reply);
  } else if (reply.ok) {
    if (form.matches(".panel") && !otherAction) drafts.remove();
    await show(form.dataset.from || reply.next || from);
    showConfirmation(reply, from);
    enterTypedAhead();
  } else {
    setBusy(false);
    (form.querySelector("footer") ?? one("body > header")).append(one("#error"));
    tell("#error", `Not saved. ${reply.message}`);
    focused.focus();
    reportTypedAhead();
  }
});

// The row stays where it is, or the second click of a double click would remove its neighbor.
async function showRemoval(button, reply) {
  const row = button.closest("tr");
  const cell = row.querySelector(".comment");
  const value = Object.assign(document.createElement("s"), { textContent: cell.textContent });
  const undo = Object.assign(document.createElement("button"), { name: "undo", value: reply.undo, textContent: "Undo" });
  undo.setAttribute("form", "saved");
  all("[data-key=KeyU]").forEach(earlier => delete earlier.dataset.key);
  Object.assign(undo, { title: "Alt+U" }).dataset.key = "KeyU";
  const effects = Object.assign(document.createElement("small"), { textContent: reply.message });
  effects.setAttribute("role", "status");
  cell.replaceChildren(value, " ", undo, document.createElement("br"), effects);
  row.classList.add("removed");
  Object.assign(button, { disabled: true, textContent: "Removed" });
  const text = await fetch(location.href).then(response => response.text()).catch(() => "");
  const tabs = new DOMParser().parseFromString(text, "text/html").querySelector("nav");
  if (tabs) one("nav").replaceWith(tabs);
  setBusy(false);
}

// A form cannot carry a file here, because every form is sent as plain fields.
document.addEventListener("change", event => {
  const [file] = event.target.files ?? [];
  if (!file) return;
  const { form } = event.target;
  const reader = new FileReader();
  reader.addEventListener("load", () => {
    form.elements.name.value = file.name;
    form.elements.contents.value = reader.result.split(",").pop();
    event.target.value = ""; // The same file can then be chosen again, after it has been corrected.
    form.requestSubmit();
  });
  reader.readAsDataURL(file);
});

function typeAhead(event) {
  const character = { Tab: "\t", Enter: "\n" }[event.key] ?? event.key;
  const isCommand = event.metaKey || ((event.ctrlKey || event.altKey) && !event.getModifierState("AltGraph"));
  if (event.key === "Backspace") typedAhead = typedAhead.slice(0, -1);
  else if ([...character].length === 1 && !isCommand) typedAhead += character;
  else return;
  event.preventDefault();
}

// Put the keys into the new page's fields. Enter is not repeated, because a mark must be for work that was on the screen.
function enterTypedAhead() {
  const [line, ...later] = typedAhead.replace(/^[\n ]+/, "").split("\n");
  const texts = line.split("\t");
  const fields = all(".panel :is(input, textarea)").filter(field => field.checkVisibility());
  const start = fields.indexOf(document.activeElement);
  const targets = start < 0 ? [] : fields.slice(start, start + texts.length).filter(field => !drafts.isBox(field));
  if (!line || targets.length < texts.length) return reportTypedAhead();
  targets.forEach((field, index) => {
    const kept = field.matches("textarea") && field.value ? `${field.value} ` : ""; // Tab selects a mark, but not a comment.
    if (texts[index]) fill(field, kept + texts[index]);
  });
  targets.at(-1).focus();
  typedAhead = later.join("\n");
  if (later.length) {
    targets.at(-1).select();
    tell("#notice", "You typed this page's mark before the page was shown, so it is not saved yet. Check it, and press Enter.");
  }
  reportTypedAhead();
}

function reportTypedAhead() {
  const text = typedAhead.trim().replace(/\s+/g, " ");
  typedAhead = "";
  if (text) tell("#notice", `${one("#notice").hidden ? "" : one("#notice").textContent} You typed “${text}” during the save, and that was not entered.`.trim());
}

document.addEventListener("keydown", event => {
  if (document.body.ariaBusy) return typeAhead(event);
  const isPlainEnter = event.key === "Enter" && !event.shiftKey && !event.isComposing;
  const isShortcut = event.altKey && !event.ctrlKey;
  const shortcut = isShortcut && one(`[data-key="${event.code}"]`);
  // On a Mac, Option+N and Option+U start an accent, which a comment or a name may need.
  const isAccent = event.key === "Dead" && event.target.matches("textarea, [list]");
  if (isPlainEnter && event.target.matches("textarea, select")) {
    event.preventDefault();
    event.target.form.requestSubmit();
  } else if (shortcut && !isAccent && !shortcut.closest("[hidden]")) {
    event.preventDefault();
    shortcut.click();
  } else if (isShortcut && !isAccent && event.code === "KeyU") {
    event.preventDefault();
    tell("#notice", NO_UNDO);
  }
});

document.addEventListener("input", event => {
  countSelected();
  if (event.target.matches("[form=group], #select, #select-all")) clearPrefilled();
  if (event.target.type !== "search") return;
  const words = event.target.value.toLowerCase().split(/\s+/);
  for (const row of all("tbody tr")) row.hidden = !words.every(word => row.textContent.toLowerCase().includes(word));
});

// The comment that a group's field shows belongs to the answers that were selected, and must not spread to others.
function clearPrefilled() {
  const { prefilled, comment } = one("#group").elements;
  if (comment.value === prefilled.value) comment.value = prefilled.value = "";
}

document.addEventListener("click", event => {
  // After a removal, the page is drawn again, so the rest of a double click would hit another row.
  if (event.detail > 1 && event.target.matches(".row > button, td button")) event.preventDefault();
  if (!event.target.matches("#select, #select-all")) return;
  for (const box of all(event.target.id === "select" ? "[data-pending]" : "[form=group]")) box.checked = true;
  event.target.dispatchEvent(new Event("input", { bubbles: true }));
});

document.addEventListener("focusin", event => {
  const work = document.getElementById(event.target.closest("[data-shows]")?.dataset.shows);
  if (work) {
    work.open = true;
    const { top, bottom } = work.getBoundingClientRect();
    if (top < 0 || bottom > innerHeight) work.scrollIntoView({ block: "start" });
  }
});

function countSelected() {
  if (one("#selected")) one("#selected").value = all("[form=group]:checked").length;
}

function showConfirmation(saved, from) {
  one("#saved").hidden = !saved.message;
  one("#saved").dataset.from = from;
  one("#saved span").textContent = saved.message;
  const button = one("#saved button");
  Object.assign(button, { value: saved.undo, hidden: !saved.undo, textContent: saved.is_undone ? "Redo" : "Undo" });
  if (!saved.is_undone) Object.assign(button, { title: "Alt+U" }).dataset.key = "KeyU";
}

// A group can have hundreds of answers, so each is loaded when it is about to scroll into view.
function loadAnswers(entries, observer) {
  entries.filter(entry => entry.isIntersecting).forEach(async ({ target }) => {
    observer.unobserve(target);
    const response = await fetch(target.dataset.load).catch(() => null);
    if (response?.ok) target.outerHTML = await response.text();
    else target.textContent = "This answer could not be loaded. Reload the page.";
  });
}

function prepare() {
  drafts.restore();
  countSelected();
  const observer = new IntersectionObserver(loadAnswers, { rootMargin: "600px" });
  all("[data-load]").forEach(element => observer.observe(element));
  const first = one(".needed input, [data-focus]") ?? one(".panel input:not([type=hidden])");
  first?.focus();
  first?.select?.();
}

document.addEventListener("DOMContentLoaded", prepare);
window.addEventListener("popstate", () => {
  drafts.isFollowingLink = true;
  location.reload();
});

// The Back button may restore a page as it was while its form was being saved.
window.addEventListener("pageshow", event => event.persisted && location.reload());
