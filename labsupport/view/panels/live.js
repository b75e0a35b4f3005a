// This is the anywidget front end of `Live` in live.py. The kernel renders the view as HTML in the model's `page`
// attribute. When the user clicks or changes an element with a data-do attribute, this module sends that attribute's
// value to the kernel as an action, and the kernel renders the view again.
//
// The second half of the file works around three problems in JupyterLab and anywidget.

// A view is marked as no longer live if an idle kernel neither acknowledges an action nor updates the view in this time.
const ACK_TIMEOUT_MS = 5000;
// A view says that an action waits for the running cell if the kernel has not acknowledged it within this time.
const WAIT_NOTICE_MS = 1500;
const WAITING = "Your click waits until the running cell has finished.";
const INTERRUPT = "To end that cell, interrupt the kernel.";
const INTERRUPT_IN_VS_CODE = "Interrupt ends that cell, but can also end this notebook's servers and processes.";
// Only JupyterLab and Notebook let a widget see whether a cell is running.
const OR_STOPPED = "If no cell is running, the kernel has stopped, so run the cells again.";
// An action in a data-auto attribute is sent this long after the page that contains it was displayed.
const AUTO_STEP_MS = 600;
// JupyterLab pauses for this long between two attempts to find a widget's model.
const MODEL_LOOKUP_INTERVAL_MS = 100;

// ---- Updating the DOM ----

function parseHtml(html) {
  const template = document.createElement("template");
  template.innerHTML = html;
  return template.content;
}

// Make the children of `current` match those of `desired`. Only the nodes that differ are changed, because replacing
// the focused element would lose the keyboard focus.
function patchChildren(current, desired) {
  const currentChildren = [...current.childNodes];
  const desiredChildren = [...desired.childNodes];
  desiredChildren.forEach((desiredChild, index) => {
    if (currentChildren[index]) patchNode(currentChildren[index], desiredChild);
    else current.append(desiredChild.cloneNode(true));
  });
  for (const surplusChild of currentChildren.slice(desiredChildren.length)) surplusChild.remove();
}

// Make `current` match `desired`, in place if both have the same tag and id.
function patchNode(current, desired) {
  if (current.nodeName !== desired.nodeName || current.id !== desired.id) {
    current.replaceWith(desired.cloneNode(true));
  } else if (current.nodeType === Node.ELEMENT_NODE) {
    patchAttributes(current, desired);
    patchChildren(current, desired);
  } else if (current.data !== desired.data) {
    current.data = desired.data;
  }
}

function patchAttributes(current, desired) {
  for (const { name } of [...current.attributes]) {
    // The `open` attribute is kept, so that a section that the user has expanded stays open.
    if (name !== "open" && !desired.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of desired.attributes) {
    if (current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  // An input stops following its attributes once the user has changed it, so its properties must be set too. A slider
  // that has the focus is left alone, because the user may still be moving it.
  if ("checked" in current) current.checked = desired.hasAttribute("checked");
  if (current.type === "range" && current !== document.activeElement) current.value = desired.getAttribute("value");
}

// ---- Rendering a view ----

// Return a function that sends an action to the kernel, and that marks `page` as no longer live if no acknowledgement
// arrives. A timeout is needed because a restarted kernel does not know the widget and never responds.
function createActionSender(model, page) {
  let ackTimer = null;
  let wasUpdated = false; // This tells whether the kernel has updated the view since the timer was set.
  let hasStopped = false;
  // A dragged slider moves faster than the kernel can simulate, so only its latest value waits for its turn.
  const waitingValues = new Map();
  const notice = document.createElement("p");
  notice.className = "lab-waiting";
  notice.role = "status";
  notice.style.cssText = "margin:4px 0;padding:4px 12px;border-left:5px solid #E69F00;background:#8881";

  function setUnresponsive(unresponsive) {
    page.classList.toggle("lab-silent", unresponsive);
    notice.remove();
  }

  function markAsStopped() {
    hasStopped = true;
    setUnresponsive(true);
  }

  function awaitAck(delayMs, isOverdue) {
    clearTimeout(ackTimer);
    wasUpdated = false;
    ackTimer = setTimeout(handleAckTimeout, delayMs, isOverdue);
  }

  // A kernel that is busy with a cell will handle the action afterward, so keep waiting for it.
  function handleAckTimeout(isOverdue) {
    const cells = model.widget_manager.context?.model.cells;
    const seesCells = cells?.length > 0; // VS Code's list is always empty.
    // Without the cells, a slow action looks the same, so it gets the longer timeout.
    const mayBeBusy = seesCells ? [...cells].some(cell => cell.executionState === "running") : isOverdue;
    if (!mayBeBusy && isOverdue && !wasUpdated) return setUnresponsive(true);
    if (mayBeBusy && !page.closest(".lab-silent, .jupyter-widgets-disconnected")) {
      const advice = document.body.matches("[class*=vscode-]") ? INTERRUPT_IN_VS_CODE : INTERRUPT;
      const text = seesCells || wasUpdated ? `${WAITING} ${advice}` : `${WAITING} ${advice} ${OR_STOPPED}`;
      if (notice.textContent !== text) notice.textContent = text; // A screen reader announces each assignment.
      if (!notice.isConnected) page.after(notice);
    }
    awaitAck(ACK_TIMEOUT_MS - WAIT_NOTICE_MS, true);
  }

  const session = model.widget_manager.context?.sessionContext;
  session?.statusChanged.connect((_, status) => {
    if (["restarting", "autorestarting", "dead"].includes(status)) markAsStopped();
  });
  session?.kernelChanged.connect((_, { oldValue }) => {
    if (oldValue) markAsStopped();
  });

  // On a busy machine, an acknowledgement can queue behind many updates, each of which shows that the kernel runs.
  model.on("change:page", () => {
    if (hasStopped) return; // This update was sent before the kernel stopped.
    wasUpdated = true;
    if (!page.classList.contains("lab-silent")) return;
    setUnresponsive(false);
    awaitAck(ACK_TIMEOUT_MS, true);
  });

  // The only custom message that the kernel sends is the acknowledgement of an action.
  model.on("msg:custom", () => {
    clearTimeout(ackTimer);
    ackTimer = null;
    setUnresponsive(false);
    sendWaitingValues();
  });

  function sendWaitingValues() {
    for (const [action, value] of waitingValues) send(action, value);
    waitingValues.clear();
  }

  function send(action, value) {
    try {
      model.send({ do: action, value });
    } catch {
      // The widget's connection was closed when its kernel stopped.
      setUnresponsive(true);
    }
    if (ackTimer === null) awaitAck(WAIT_NOTICE_MS, false);
  }

  return (action, value, isSlider) => {
    if (isSlider && ackTimer !== null) {
      waitingValues.set(action, value);
    } else {
      sendWaitingValues();
      send(action, value);
    }
  };
}

// Send the action of each control in `page` that the user operates with the mouse or the keyboard.
function listenForActions(page, sendAction) {
  function sendActionOf(event, value) {
    const control = event.target.closest("[data-do]");
    if (control && !control.disabled) sendAction(control.dataset.do, value, control.type === "range");
  }

  page.addEventListener("click", event => {
    // A click on an input or its label is reported by the input event, which also has the value.
    if (!event.target.closest("input, label")) sendActionOf(event);
  });
  page.addEventListener("input", event => sendActionOf(event, event.target.value));

  function onKey(event) {
    if (!page.contains(event.target) || event.shiftKey || event.ctrlKey || event.metaKey || event.altKey) return;
    // Otherwise the notebook would take the arrow keys away from a slider or a group of options.
    if (event.key.startsWith("Arrow") && event.target.matches("input")) event.stopPropagation();
    // The browser does not treat an SVG shape as a button, so it does not turn Enter or Space into a click.
    if (event.target.closest("svg") && ["Enter", " "].includes(event.key)) {
      sendActionOf(event);
      event.preventDefault();
    }
  }
  // Notebook 7 captures its shortcuts on the document, so only a listener on the window comes earlier.
  page.addEventListener("focusin", () => addEventListener("keydown", onKey, true));
  page.addEventListener("focusout", () => removeEventListener("keydown", onKey, true));
}

// The kernel acknowledges nothing for a knob, so an empty action finds out whether the knobs beside `page` must wait.
// Return a function that removes the listeners.
function listenToKnobs(page, sendAction) {
  function onUse({ target }) {
    const layout = page.closest(".widget-box");
    const isKnob = target.closest?.("button, input, select, .slider-container") && !target.closest(".lab-live");
    if (isKnob && layout?.contains(target)) sendAction("");
  }
  const listening = new AbortController();
  for (const type of ["pointerdown", "change"]) addEventListener(type, onUse, { capture: true, signal: listening.signal });
  return () => listening.abort();
}

// A click in an experiment selects its cell, so the Shift+Enter with which the reader moves on would run it again, and
// erase their result. From within the experiment, that key only selects the next cell.
function moveOnFromExperiment(event) {
  if (event.key !== "Enter" || !event.shiftKey) return;
  const experiment = event.target.closest?.(".lab-experiment, .lab-live:has(.lab-challenge)");
  const next = experiment?.closest(".jp-Cell")?.nextElementSibling;
  if (!next?.matches(".jp-Cell")) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  next.focus();
}
// anywidget loads this module once for each view, and the page needs only one listener.
addEventListener("keydown", (globalThis.labMoveOn ??= moveOnFromExperiment), true);

// Display `html` in `page`. If the view has the keyboard focus and the value of its data-focus attribute changes, move
// the focus to the first button in the element with that attribute, or else to the element itself.
function updatePage(page, html) {
  const hadFocus = page.contains(document.activeElement);
  const previousFocusValue = page.querySelector("[data-focus]")?.dataset.focus;
  patchChildren(page, parseHtml(html));
  const focusTarget = page.querySelector("[data-focus]");
  if (hadFocus && focusTarget && focusTarget.dataset.focus !== previousFocusValue) {
    (focusTarget.querySelector("button") ?? focusTarget).focus();
  } else if (hadFocus && (document.activeElement.disabled || !page.contains(document.activeElement))) {
    // The notebook receives no keys from a control that has been disabled or removed.
    page.focus({ preventScroll: true });
  }
}

// In the notice of a view that is no longer live, name the cell that starts its sitting by the heading above that cell.
function nameFirstCell(notice, model) {
  const index = Number(notice.closest(".jp-Cell")?.dataset.windowedListIndex);
  const cells = [...(model.widget_manager.context?.model.cells ?? [])].slice(0, index);
  const setup = cells.findLast(cell => cell.getMetadata("tags")?.includes("sitting"));
  const first = setup ?? cells.find(cell => cell.type === "code");
  if (!first) return;
  const texts = cells.slice(0, cells.indexOf(first)).filter(cell => cell.type === "markdown");
  const titles = texts.flatMap(cell => cell.sharedModel.getSource().match(/(?<=^#+ ).+|(?<=^\*\*)Sitting [^*]+/gm) ?? []);
  const heading = titles.at(-1);
  notice.querySelector("span").textContent = heading ? `the first code cell under “${heading}”` : "the first code cell";
}

// Display a view in the element `el`. anywidget calls this function for each output that shows the widget.
function render({ model, el }) {
  const page = document.createElement("div");
  page.className = "lab-live";
  page.tabIndex = -1;
  el.append(page);
  new IntersectionObserver(changes => page.classList.toggle("lab-in-view", changes.at(-1).isIntersecting)).observe(page);

  const sendAction = createActionSender(model, page);
  listenForActions(page, sendAction);

  // A view plays by itself by naming an action in a data-auto attribute, which is sent without a click.
  let autoStepTimer = null;
  function scheduleAutoStep() {
    clearTimeout(autoStepTimer);
    const action = page.querySelector("[data-auto]")?.dataset.auto;
    if (!action) return;
    autoStepTimer = setTimeout(() => {
      if (page.isConnected) sendAction(action);
    }, AUTO_STEP_MS);
  }

  const noticeObserver = new ResizeObserver(([{ target }]) => target.offsetWidth && nameFirstCell(target, model));
  function refresh() {
    updatePage(page, model.get("page") ?? "");
    const notice = page.querySelector(".lab-ended"); // A view can be displayed before its first page has arrived.
    if (notice) noticeObserver.observe(notice);
    scheduleAutoStep();
  }
  model.on("change:page", refresh);
  refresh();
  return listenToKnobs(page, sendAction);
}

// ---- Workarounds for JupyterLab and anywidget ----
//
// JupyterLab has no public API for any of this, so these functions use private members of its widget manager. In a
// front end that lacks those members, they change nothing.

// Install the workarounds. anywidget calls this function once for each widget model.
function initialize({ model }) {
  const manager = model.widget_manager;
  reconnectToKernel(manager, model.get("_anywidget_id"));

  // The other two workarounds are installed once per manager. `keepStaleWidgetsOnSave` gives the manager its own
  // `get_state_sync` property, which shows that this has been done.
  if (!manager.get_state_sync || Object.hasOwn(manager, "get_state_sync")) return;
  setTimeout(rerenderFailedOutputs, MODEL_LOOKUP_INTERVAL_MS, manager);
  keepStaleWidgetsOnSave(manager);
}

// anywidget gives a widget two seconds to initialize. A widget that takes longer is still displayed, but anywidget
// discards every message from its kernel. This module has loaded by now, so make each of its widgets bypass anywidget's
// message handler, and request the state that the widget may have missed.
function reconnectToKernel(manager, anywidgetId) {
  for (const model of manager._modelsSync?.values() ?? []) {
    if (model.get("_anywidget_id") !== anywidgetId || !model.comm || model.labReconnected) continue;
    // The model's class is anywidget's. Its base class has the standard handler that all Jupyter widgets use.
    const basePrototype = Object.getPrototypeOf(Object.getPrototypeOf(model));
    const handleMessage = basePrototype._handle_comm_msg;
    model.labReconnected = true;
    model.comm.on_msg(message => handleMessage.call(model, message));
    model.comm.send({ method: "request_state" });
  }
}

// JupyterLab polls for a widget's model for two seconds. It then displays "model not found", even if the model arrived
// during the last pause between two attempts. This function runs one such pause after our model has arrived.
// It reloads the outputs of each cell whose widget still has no view. Searching the DOM for the error would miss
// distant cells, which JupyterLab attaches later.
function rerenderFailedOutputs(manager) {
  function lacksView({ data }) {
    const model = manager._modelsSync?.get(data?.["application/vnd.jupyter.widget-view+json"]?.model_id);
    return model && !Object.keys(model.views ?? {}).length;
  }
  for (const { outputs } of manager.context?.model.cells ?? []) {
    if (outputs?.toJSON().some(lacksView)) outputs.fromJSON(outputs.toJSON());
  }
}

// JupyterLab saves a widget's state only while the widget's kernel is running. The views that an earlier kernel left in
// the notebook must be saved too, so mark them as live for the duration of each save.
function keepStaleWidgetsOnSave(manager) {
  const originalGetState = manager.get_state_sync;
  manager.get_state_sync = function (options) {
    const staleModels = findStaleModels(this);
    for (const model of staleModels) model._comm_live = true;
    try {
      return originalGetState.call(this, options);
    } finally {
      for (const model of staleModels) model._comm_live = false;
    }
  };
}

// Return the models that have no kernel but that a cell's output still displays, including the models inside them.
function findStaleModels(manager) {
  try {
    const cellsJson = JSON.stringify(manager.context.model.toJSON().cells);
    const displayed = [...manager._modelsSync.values()].filter(model => cellsJson.includes(model.model_id));
    return displayed.flatMap(withInnerModels).filter(model => !model.comm_live);
  } catch {
    // This front end's manager is built differently, so let it save in its usual way.
    return [];
  }
}

function withInnerModels(model) {
  const inner = [model.get("layout"), model.get("style"), model.get("children")].flat().filter(each => each?.model_id);
  return [model, ...inner.flatMap(withInnerModels)];
}

export default { initialize, render };
