// Create DOM elements. Strings always become text nodes, so a learner's values and source are never parsed as HTML.

function element(description, attributes = {}, ...children) {
  const [tag, ...classes] = description.split(".");
  const created = document.createElement(tag);
  created.classList.add(...classes);
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "is") created.classList.add(...Object.keys(value).filter(flag => value[flag]));
    else if (name.startsWith("on")) created[name] = value;
    else if (value !== false && value !== null) created.setAttribute(name, value);
  }
  return fill(created, children);
}

function fill(parent, ...children) {
  parent.replaceChildren(...children.flat(Infinity).filter(child => child));
  return parent;
}

// `key` identifies the button across redraws, so that it keeps the keyboard focus.
function button(classes, key, onclick, attributes, ...children) {
  return element(`button${classes}`, { type: "button", "data-key": key, onclick, ...attributes }, children);
}

// Let a long line of code wrap after its punctuation, so that it need not wrap inside a word.
function breakable(text) {
  return text.split(/(?<=[([@]|\D\.)(?=[\w"'])/).map((part, position) => [position > 0 && element("wbr"), part]);
}

function scroller(label) {
  return element("div.scroll", { tabindex: 0, role: "group", "aria-label": label });
}

function pane(name, title, tools, ...content) {
  return element(`div.pane.${name}`, {}, element("div.bar", {}, element("b", {}, title), tools), content);
}

// Center a target that is out of sight. Unlike scrollIntoView, this never moves the page.
function reveal(container, target) {
  if (!target) return;
  const outer = container.getBoundingClientRect();
  const inner = target.getBoundingClientRect();
  if (inner.top < outer.top + 28 || inner.bottom > outer.bottom - 8) {
    container.scrollTop += inner.top - outer.top - outer.height / 2;
  }
  if (inner.width < outer.width / 2 && (inner.left < outer.left + outer.width / 4 || inner.right > outer.right)) {
    container.scrollLeft += inner.left - outer.left - outer.width / 2;
  }
}
