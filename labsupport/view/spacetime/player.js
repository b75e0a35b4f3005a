// Replace a trace's static image with the diagram of spacetime/diagram.js and the controls of player/controls.js. The user
// steps through the events, and sees each one's causal past and future, or the nodes' logs at that moment.
(() => {
  // The script is normally inside its figure. Some editors, such as VS Code, insert the HTML and then run a copy of the
  // script, which they append after the whole output.
  const script = document.currentScript;
  const figure = script.closest("figure") ?? script.parentNode.querySelector("figure.lab-st:not([data-live]):has(.lab-st-data)");

  // ---- Input data ----

  const readJson = className => JSON.parse(figure.querySelector(`script.${className}`).textContent);
  const data = readJson("lab-st-data");
  // Only a diagram from logs.py has this SVG, which shows the nodes' replicated logs beside the lanes.
  const logPanel = data.logs && figure.querySelector(".lab-st-logs");
  // Each change says that, from the event at `index` on, a node's log is drawn as `picture` and its next timer expires
  // at `deadline`. A picture is a list of SVG fragments, which are stored once in `data.logs.parts`.
  const logChanges = (data.logs?.changes ?? []).map(
    ([index, lane, picture, deadline]) => ({ index, lane, picture, deadline }),
  );

  // These are the causal relations that an event can have to the focused event. CONCURRENT must be 0, because that is
  // the initial value in a typed array.
  const CONCURRENT = 0;
  const PAST = 1;
  const FUTURE = 2;
  const SELF = 3;

  const HINT = "Hover over an event, or step through the events with the arrow keys.";
  const KEYBOARD_HELP = "The left and right arrow keys step through the events, Enter follows a message, "
    + "and plus and minus zoom.";

  const diagram = createDiagram(data, readJson("lab-st-look"), {
    // logs.py uses the same distances, so that each log is level with its node's lane.
    laneGap: clamp(560 / data.lanes.length, 24, 62),
    topMargin: 40,
    showsProgress: Boolean(logPanel),
    onSelect: select,
    onHover: hover,
    onFilter: () => controls.draw(),
  });
  const { events, flights, nodeName, stage } = diagram;
  // This maps the index of a delivery or loss to the index of the message's send event.
  const sendIndexOf = new Map(flights.filter(({ sent }) => sent !== null).map(({ sent, ended }) => [ended, sent]));

  // ---- Selection ----

  // Each of these is an event index or null. The focused event is the hovered one, or else the selected one.
  let selected = null;
  let hovered = null;

  // Do nothing if `index` is undefined, so that callers can pass the result of a search that found nothing.
  function select(index) {
    if (index === undefined) return;
    selected = index;
    hovered = null;
    if (index !== null) diagram.reveal(index);
    controls.draw();
    showFocus();
  }

  function hover(index) {
    if (index === hovered) return;
    hovered = index;
    showFocus();
  }

  function showFocus() {
    const focus = hovered ?? selected;
    // A diagram with logs does not highlight causality.
    const relations = focus === null || logPanel ? null : computeRelations(focus);
    diagram.highlight({ focus, classOf: (...indexes) => relationClass(relations, ...indexes) });
    if (focus === null) caption.value = HINT;
    else showCaption(focus, relations);
    if (logPanel) drawLogs(focus ?? 0);
  }

  // Move the selection from a message's send event to its delivery or loss, or the other way around.
  function followMessage() {
    const flight = flights.find(({ sent, ended }) => sent === selected && ended !== null)
      ?? flights.find(({ ended }) => ended === selected);
    if (!flight) return;
    const otherEnd = flight.sent === selected ? flight.ended : flight.sent;
    if (otherEnd !== null) select(otherEnd);
  }

  // ---- Causality ----

  // Return whether an event is part of a node's own history. A loss is drawn on the receiver's lane, but the receiver
  // never observes it.
  const happensOnNode = event => event.lane >= 0 && event.kind !== "lose";

  // Return an array with each event's relation to the event at `origin`, according to Lamport's happened-before order.
  function computeRelations(origin) {
    const relations = new Uint8Array(events.length);

    // Scan backward. An event is in the past if it sent a message that arrived in the past, or if a later event on its
    // node is in the past.
    const pastSends = new Set();
    const pastLanes = new Set();
    for (let index = origin; index >= 0; index--) {
      const event = events[index];
      const onPastLane = happensOnNode(event) && pastLanes.has(event.lane);
      if (index !== origin && !pastSends.has(index) && !onPastLane) continue;
      relations[index] = PAST;
      if (happensOnNode(event)) pastLanes.add(event.lane);
      if (sendIndexOf.has(index)) pastSends.add(sendIndexOf.get(index));
    }

    // Scan forward. An event is in the future if its message was sent in the future, or if an earlier event on its node
    // is in the future. The origin counts as part of its own future until the scan ends.
    const futureLanes = new Set();
    for (let index = origin; index < events.length; index++) {
      const event = events[index];
      const sentInFuture = sendIndexOf.has(index) && relations[sendIndexOf.get(index)] === FUTURE;
      const onFutureLane = happensOnNode(event) && futureLanes.has(event.lane);
      if (index !== origin && !sentInFuture && !onFutureLane) continue;
      relations[index] = FUTURE;
      if (happensOnNode(event)) futureLanes.add(event.lane);
    }

    relations[origin] = SELF;
    return relations;
  }

  // Return the CSS class that highlights a marker (one index) or an arrow (the indexes of both ends).
  function relationClass(relations, ...indexes) {
    if (!relations) return "";
    const ends = indexes.filter(index => index !== null).map(index => relations[index]);
    if (ends.includes(SELF) && !ends.includes(CONCURRENT)) return "is-chosen";
    if (ends.every(relation => relation === PAST)) return "is-past";
    if (ends.every(relation => relation === FUTURE)) return "is-future";
    return "is-other";
  }

  // Describe an event in the caption below the diagram.
  function showCaption(index, relations) {
    const event = events[index];
    const position = `${(index + 1).toLocaleString("en")} of ${events.length.toLocaleString("en")}`;
    const lines = [`${position} · ${event.time.toFixed(4)} s · ${nodeName(event)} ${event.description}`];
    if (event.body) lines.push(JSON.stringify(event.body));

    const lastSave = events.slice(0, index + 1).findLast(({ kind, lane }) => kind === "save" && lane === event.lane);
    if (lastSave && lastSave !== event) {
      lines.push(`last saved on this node: ${lastSave.description.replace(/^saves /, "")}`);
    }

    if (relations) {
      const count = wanted => relations.filter(relation => relation === wanted).length;
      lines.push(`‹ ${count(PAST)} happened before this event, › ${count(FUTURE)} happened after it, `
        + `${count(CONCURRENT)} are concurrent with it`);
    }
    caption.value = lines.join("\n");
  }

  // ---- Replicated logs ----

  // Return the indexes of the events after which some node's log is drawn differently.
  function findLogChangeEvents() {
    const indexes = [];
    const pictureByLane = [];
    for (const { index, lane, picture } of logChanges) {
      if (pictureByLane[lane] !== picture && index !== indexes.at(-1)) indexes.push(index);
      pictureByLane[lane] = picture;
    }
    return indexes;
  }
  const logChangeEvents = findLogChangeEvents();

  const selectPreviousChange = () => select(logChangeEvents.findLast(index => index < (selected ?? 0)));
  const selectNextChange = () => select(logChangeEvents.find(index => index > (selected ?? -1)));
  const fragmentsOf = picture => data.logs.pictures[picture].map(part => data.logs.parts[part]);

  // Return the index of the first event after which a log has an entry, or 0 if all logs stay empty.
  function findFirstLogEntry() {
    // Only the box of a log entry has a tooltip: see `_box` in logs.py.
    const isEntry = fragment => fragment.startsWith("<g><title>");
    return logChanges.find(({ picture }) => fragmentsOf(picture).some(isEntry))?.index ?? 0;
  }

  // Draw each node's log as it was just after the event at `index`.
  function drawLogs(index) {
    logPanel.querySelectorAll(":scope > a > g > g").forEach((row, lane) => {
      const { picture, deadline } = logChanges.findLast(change => change.lane === lane && change.index <= index);
      const secondsLeft = Math.max(0, deadline - events[index].time);
      row.innerHTML = fragmentsOf(picture).join("").replaceAll("{left}", secondsLeft.toFixed(2));
    });
  }

  // ---- Startup ----

  const lastFailure = events.findLastIndex(isFailure);
  const failure = lastFailure < 0 ? undefined : lastFailure;
  const total = events.length.toLocaleString("en");
  const status = () => (selected === null ? `${total} events` : `Event ${(selected + 1).toLocaleString("en")} of ${total}`);
  const controls = new Controls({ stops: diagram.visibleEvents, position: () => selected, go: select, status, failure }, figure);
  controls.element.append(diagram.tools);
  const caption = element("output.lab-st-told", { "aria-live": "polite" });
  stage.ariaLabel = `${figure.querySelector("svg").getAttribute("aria-label")} ${KEYBOARD_HELP}`;
  onKeys(stage, { Enter: followMessage, Escape: () => select(null) });
  if (logPanel) {
    onKeys(figure, { ArrowUp: selectPreviousChange, ArrowDown: selectNextChange });
    diagram.tools.prepend(
      button("", "up", selectPreviousChange, { title: "The previous change to a log or a role (↑)" }, "Previous change"),
      button("", "down", selectNextChange, { title: "The next change to a log or a role (↓)" }, "Next change"),
    );
  }

  const view = figure.querySelector(".lab-st-view");
  view.style.overflow = "visible";
  fill(view, controls.element, diagram.filters, logPanel ? element("div.lab-st-both", {}, stage, logPanel) : stage, caption);
  figure.dataset.live = "true";
  // This note says that the static image shows only the latest events, which is not true of the player.
  figure.querySelector(".lab-st-left-out")?.remove();
  // Empty logs show nothing, so skip ahead to the first entry.
  select(failure ?? (logPanel ? findFirstLogEntry() : null));
  diagram.fitToStage();
})();
