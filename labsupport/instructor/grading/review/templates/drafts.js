// Keep what was typed into a page's panel until it is saved, and bring it back when the page is opened again.
"use strict";

const drafts = {
  isFollowingLink: false,

  get stored() { return JSON.parse(sessionStorage.drafts ?? "{}"); },
  get fields() { return [...(document.querySelector(".panel")?.elements ?? [])].filter(field => field.name); },

  // The hidden fields say what a form is about. Its stamps say which work and decisions it shows.
  isStamp: field => field.name === "stamp" || field.name === "prefilled",
  get key() {
    return JSON.stringify(this.fields.filter(field => field.type === "hidden" && !this.isStamp(field)).map(field => field.value));
  },
  get stamp() { return this.fields.map(field => (this.isStamp(field) ? field.value : field.name)).join(); },

  isBox: field => field.type === "checkbox" || field.type === "radio",
  state(field) { return this.isBox(field) ? field.checked : field.value; },
  isEdited(field) {
    if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex(option => option.defaultSelected));
    return this.state(field) !== (this.isBox(field) ? field.defaultChecked : field.defaultValue);
  },

  save() {
    const edited = this.fields.filter(field => this.isEdited(field));
    if (!edited.length) return this.remove();
    const draft = {
      title: document.title.replace(/ · Review$/, ""),
      address: location.pathname.split("/").pop() + location.search, // The token before it changes with each start.
      stamp: this.stamp,
      states: this.fields.map(field => this.state(field)),
      texts: edited.filter(field => !this.isBox(field) && field.value).map(field => field.value),
    };
    sessionStorage.drafts = JSON.stringify({ ...this.stored, [this.key]: draft });
  },

  remove() {
    sessionStorage.drafts = JSON.stringify({ ...this.stored, [this.key]: undefined });
  },

  restore() {
    const { [this.key]: own, ...others } = this.stored;
    const list = document.querySelector("#unsaved");
    for (const { title, address } of Object.values(others).filter(draft => draft.texts.length)) {
      list.append(Object.assign(document.createElement("a"), { textContent: title, href: address }));
      list.hidden = false;
    }
    if (!own) return;
    const note = Object.assign(document.createElement("p"), { className: "note comment", id: "draft" });
    if (own.stamp === this.stamp) {
      this.fields.forEach((field, index) => { field[this.isBox(field) ? "checked" : "value"] = own.states[index]; });
      for (const field of this.fields.filter(field => this.isEdited(field))) field.closest(".panel details")?.setAttribute("open", "");
      note.textContent = "Restored, but not saved. ";
    } else if (own.texts.length) {
      // Filling these in would let Enter apply them to work that they were not meant for.
      note.textContent = `This page has changed since you typed:\n${own.texts.join("\n")}\n`;
    } else {
      return this.remove();
    }
    const discard = Object.assign(document.createElement("button"), { type: "button", textContent: "Discard" });
    discard.addEventListener("click", () => {
      this.remove();
      this.isFollowingLink = true;
      location.reload();
    });
    note.append(discard);
    document.querySelector(".panel h2").after(note);
  },
};

document.addEventListener("input", event => event.target.form?.matches(".panel") && drafts.save());
document.addEventListener("click", event => {
  const opensHere = !event.ctrlKey && !event.metaKey && !event.shiftKey;
  drafts.isFollowingLink ||= opensHere && Boolean(event.target.closest("a[href]:not([href^=download])"));
});

// A draft ends with its tab, so the browser asks before anything that might close it.
window.addEventListener("beforeunload", event => {
  if (!drafts.isFollowingLink && Object.values(drafts.stored).some(draft => draft.texts.length)) event.preventDefault();
});
