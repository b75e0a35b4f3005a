// Draw the course's widgets in a page that nbconvert has exported, from the widget state that the page contains.
// nbconvert prefers a saved widget to its still, and leaves it to scripts from the internet, so offline it stays blank.
// In Jupyter, the page has loaded before any output appears, so this listener never runs.
document.addEventListener("DOMContentLoaded", () => {
  const TEXT_STYLE = "white-space: pre-wrap; margin: 4px 0; color: var(--jp-content-font-color1); font-family: var(--jp-content-font-family)";
  const scriptsOf = kind => [...document.querySelectorAll(`script[type="application/vnd.jupyter.widget-${kind}+json"]`)];
  const models = scriptsOf("state").map(script => JSON.parse(script.textContent).state)[0] ?? {};
  const isOurs = state => state._dom_classes?.includes("lab-exported");
  const modelOf = id => models[id?.replace("IPY_MODEL_", "")] ?? {};

  // Return the state of a widget and of all widgets in its layout. The title of a tab or a section becomes a label.
  function statesOf(id) {
    const { state = {}, buffers, model_name } = modelOf(id); // JupyterLab omits defaults, such as `_model_name`.
    if (modelOf(state.layout).state?.display === "none") return [];
    const withTitle = (child, index) => [{ _model_name: "LabelModel", value: state.titles?.[index] }, ...statesOf(child)];
    return [{ ...state, buffers, _model_name: model_name }, ...(state.children ?? []).flatMap(withTitle)];
  }

  function htmlOfText(text, tag = "div") {
    const element = Object.assign(document.createElement(tag), { textContent: text });
    if (tag === "div") element.style.cssText = TEXT_STYLE;
    return text ? element.outerHTML : "";
  }

  function htmlOfImage(src, { width, height, alt = "" } = {}, background = "") {
    const image = Object.assign(document.createElement("img"), { src, alt });
    if (width) image.setAttribute("width", width);
    if (height) image.setAttribute("height", height);
    Object.assign(image.style, { display: "block", margin: "4px 0", maxWidth: "100%", objectFit: "contain", background });
    return image.outerHTML;
  }

  // As an image, an SVG runs no script and styles nothing else, but it needs its namespace.
  function urlOfSvg(svg) {
    const complete = /<svg[^>]*\sxmlns\s*=/.test(svg) ? svg : svg.replace("<svg", '<svg xmlns="http://www.w3.org/2000/svg"');
    return `data:image/svg+xml,${encodeURIComponent(complete)}`;
  }

  // Return the setting of a slider, a text field, a checkbox or a choice. JupyterLab omits a value that is the default.
  function settingOf({ _model_name: kind, _options_labels: labels, index, value }) {
    if (labels) return [index === undefined ? 0 : index].flat().map(each => labels[each]).join(", ");
    if (/^(Checkbox|ToggleButton)Model$/.test(kind)) return value ? "on" : "off";
    if (/^(Text|Textarea|Combobox)Model$/.test(kind)) return value ?? "";
    if (!/^(Bounded)?(Int|Float)(Slider|Text)Model$/.test(kind)) return "";
    return String(Number((value ?? 0).toPrecision(12))); // A slider's steps add up with rounding errors.
  }

  function htmlOf(state) {
    if (settingOf(state)) return htmlOfText([state.description, settingOf(state)].filter(Boolean).join(": "));
    if (state.page && isOurs(state)) return `<style>${state._css}</style><div class="lab-live lab-silent lab-in-export">${state.page}</div>`;
    if (["HTMLModel", "HTMLMathModel"].includes(state._model_name)) return htmlOfText(state.description) + (state.value ?? "");
    if (state._model_name === "LabelModel") return htmlOfText([state.description, state.value].filter(Boolean).join(" "));
    if (state._model_name === "ImageModel" && state.buffers?.[0]?.data) {
      const { format = "png", buffers: [{ data }] } = state;
      return htmlOfImage(format === "url" ? atob(data) : `data:image/${format};base64,${data}`, state);
    }
    return (state.outputs ?? []).map(htmlOfOutput).join("");
  }

  function htmlOfOutput({ data = {}, metadata = {}, text, ename, evalue }) {
    const widget = data["application/vnd.jupyter.widget-view+json"];
    if (widget) return statesOf(widget.model_id).map(htmlOf).join("");
    if ("text/html" in data) return data["text/html"];
    const type = Object.keys(data).find(key => /^image\/(png|jpeg|gif|webp|svg\+xml)$/.test(key));
    if (type) {
      const url = type === "image/svg+xml" ? urlOfSvg(data[type]) : `data:${type};base64,${data[type]}`;
      return htmlOfImage(url, metadata[type], { light: "white", dark: "black" }[metadata.needs_background]);
    }
    const source = data["text/markdown"] ?? data["text/latex"]; // The page has no renderer for Markdown.
    if (source !== undefined) return htmlOfText(source);
    return htmlOfText(ename ? `${ename}: ${evalue}` : (text ?? data["text/plain"]), "pre");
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
