// Draw the course's widgets in a page that nbconvert has exported, from the widget state that the page contains.
// nbconvert prefers a saved widget to its still, and leaves it to scripts from the internet, so offline it stays blank.
// In Jupyter, the page has loaded before any output appears, so this listener never runs.
document.addEventListener("DOMContentLoaded", () => {
  const scriptsOf = kind => [...document.querySelectorAll(`script[type="application/vnd.jupyter.widget-${kind}+json"]`)];
  const models = scriptsOf("state").map(script => JSON.parse(script.textContent).state)[0] ?? {};
  const isOurs = state => state._dom_classes?.includes("lab-exported");

  // Return the state of a widget and of all widgets in its layout.
  function statesOf(id) {
    const state = models[id.replace("IPY_MODEL_", "")]?.state ?? {};
    return [state, ...(state.children ?? []).flatMap(statesOf)];
  }

  function htmlOf(state) {
    if (state.page && isOurs(state)) return `<style>${state._css}</style><div class="lab-live lab-silent">${state.page}</div>`;
    if (state._model_name === "HTMLModel") return state.value ?? "";
    return (state.outputs ?? []).map(htmlOfOutput).join("");
  }

  function htmlOfOutput({ data = {}, text, ename, evalue }) {
    const widget = data["application/vnd.jupyter.widget-view+json"];
    if (widget) return statesOf(widget.model_id).map(htmlOf).join("");
    const plain = document.createElement("pre");
    plain.textContent = ename ? `${ename}: ${evalue}` : (text ?? data["text/plain"]);
    return data["text/html"] ?? plain.outerHTML;
  }

  for (const script of scriptsOf("view")) {
    const states = statesOf(JSON.parse(script.textContent).model_id);
    if (!states.some(isOurs)) continue;
    const output = script.parentElement;
    output.innerHTML = states.map(htmlOf).join("");
    for (const notice of output.querySelectorAll(".lab-ended")) notice.remove();
    for (const input of output.querySelectorAll("input")) input.tabIndex = -1;
  }
});
