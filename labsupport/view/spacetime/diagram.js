// Draw a space-time diagram that the user can zoom, pan and filter. It has no position of its own: spacetime/player.js
// and the run viewer tell it what to highlight.
//
// The content comes from spacetime/facts.py, and the visual style from LOOK in spacetime/svg.py. Only the part of the
// diagram that is in the viewport is put into the DOM, so that the page stays small however long the trace is.
//
// Terms:
// - A lane is the horizontal line of one node. An event of the network itself, such as a partition, has the lane -1.
// - A flight is the arrow of one message, and its fate says whether it was delivered, lost, duplicated and so on.
// - A span is an interval: a node's downtime or pause, a partition, or a client operation.
// - A column is the unit of horizontal position. Zooming changes the width of a column.
// - An index is an event's position in `events`.
//
// Lengths are in pixels, and times are in seconds.
//
// Every diagram embeds this file without its indentation and whole-line comments. A string literal must therefore not
// span several lines.

const clamp = (value, min, max) => Math.max(min, Math.min(max, value));
const isFailure = event => ["violation", "error"].includes(event.kind);

// `options` has `laneGap`, `topMargin` and the callback `onSelect(index)`. These members are optional:
// - onHover(index or null) and onFilter() report the user's other actions.
// - isShown(index) hides events in addition to the user's filters.
// - isStacked(index) lets an event share the column of the previous one, if they are of the same kind.
// - failures lists the [first, last] ranges of events to mark with ✗, in place of the violations and errors.
// - start is such a range to mark with ⚑, as the place to start reading.
// - pastShare and futureMargin place the events that `reveal` scrolls to.
// - showsProgress draws how far each message has traveled at the time of the focused event.
function createDiagram(data, look, options) {
  // ---- Input data ----

  const lanes = data.lanes;
  const events = data.events.map(
    ([time, kind, lane, label, description, body]) => ({ time, kind, lane, label, description, body }),
  );
  // `sent` and `ended` are event indexes. Each is null if that event lies outside the diagram.
  const flights = data.flights.map(
    ([sent, ended, fate, source, dest, label]) => ({ sent, ended, fate, source, dest, label }),
  );
  // `begin` and `end` are event indexes. `end` is null if the span lasts until the end of the run.
  const spans = data.spans.map(([kind, lane, begin, end, label]) => ({ kind, lane, begin, end, label }));

  // ---- Constants ----

  const MIN_COLUMN_WIDTH = 3;
  const MAX_COLUMN_WIDTH = 90;
  const DEFAULT_COLUMN_WIDTH = 28;
  // Narrower columns leave no room for labels.
  const READABLE_COLUMN_WIDTH = 14;
  const ZOOM_FACTOR = 1.4;
  const WHEEL_ZOOM_FACTOR = 1.2;
  // PageUp and PageDown scroll by this fraction of the viewport.
  const PAGE_FRACTION = 0.8;
  // A press counts as a click unless the pointer moves farther than this.
  const DRAG_THRESHOLD = 4;

  const DEFAULT_WIDTH = 800;
  const MIN_WIDTH = 200;
  const TOP_MARGIN = options.topMargin;
  const BOTTOM_MARGIN = 38;
  // The left margin holds the node names.
  const LEFT_MARGIN = 24 + 7.4 * Math.max(0, ...lanes.map(name => name.length));
  // The scrolling part of the diagram starts slightly inside the left margin.
  const PLOT_OVERHANG = 6;
  const PLOT_LEFT = LEFT_MARGIN - PLOT_OVERHANG;
  const LANE_GAP = options.laneGap;
  const HEIGHT = TOP_MARGIN + LANE_GAP * (lanes.length - 1) + BOTTOM_MARGIN;
  // Partitions and failures are drawn as shaded bands across all lanes.
  const BAND_TOP = 18;
  const BAND_HEIGHT = HEIGHT - 34;

  // These are the approximate dimensions of a label's characters.
  const CHAR_WIDTH = 6.4;
  const LINE_HEIGHT = 12;
  // Text is centered on a line if its baseline is this far below the line.
  const BASELINE_OFFSET = 4;
  const MAX_LABEL_CHARS = 28;
  const TIME_LABEL_WIDTH = 76;
  const MARKER_RADIUS = 7;
  const TRANSPARENT = "#0000";

  const MESSAGE_KINDS = ["send", "deliver", "lose"];

  // ---- State ----

  const hiddenTypes = new Set();
  const hiddenLanes = new Set();
  // These are the indexes of the events that pass the filters, in ascending order.
  let visibleEvents = [];
  // This holds each event's column. A hidden event shares the column of the visible event before it.
  const columns = new Float64Array(events.length);
  let columnWidth = DEFAULT_COLUMN_WIDTH;
  let scrollOffset = 0;
  let width = DEFAULT_WIDTH;
  // See `highlight` and `reveal`.
  let highlighted = {};
  let revealed = null;
  let hasBeenMeasured = false;
  let hasZoomed = false;
  let redrawPending = false;

  // ---- Properties of events ----

  const isShown = index => index === null || (options.isShown?.(index) ?? true);
  const nodeName = event => lanes[event.lane] ?? "network";

  // This maps the index of a send, delivery or loss to the message's type.
  const messageTypeOf = new Map();
  for (const { sent, ended, label } of flights) {
    messageTypeOf.set(sent, label);
    messageTypeOf.set(ended, label);
  }

  // Return the name under which the filter menu lists an event: its message's type, or else its kind.
  function filterTypeOf(index) {
    const { kind } = events[index];
    return MESSAGE_KINDS.includes(kind) ? messageTypeOf.get(index) : kind;
  }

  // Return the median time between consecutive events, ignoring events that happen at the same time.
  function findMedianWait() {
    const waits = events
      .slice(1)
      .map((event, previousIndex) => event.time - events[previousIndex].time)
      .filter(wait => wait > 0)
      .sort((a, b) => a - b);
    return waits[Math.floor(waits.length / 2)] ?? 1;
  }
  const medianWait = findMedianWait();

  // ---- Layout ----

  // Apply the filters, and assign a column to each event in the same way as `columns` in spacetime/svg.py.
  function layOutEvents() {
    visibleEvents = [];
    let column = 0;
    let previous = null;
    events.forEach((event, index) => {
      if (isShown(index) && !hiddenTypes.has(filterTypeOf(index)) && !hiddenLanes.has(event.lane)) {
        const sharesColumn = !previous || (event.kind === previous.kind && (event.kind === "start" || options.isStacked?.(index)));
        if (!sharesColumn) column += 1 + Math.min((event.time - previous.time) / medianWait, look.longest_wait);
        previous = event;
        visibleEvents.push(index);
      }
      columns[index] = column;
    });
    scrollTo(scrollOffset);
  }

  const lastColumn = () => columns[events.length - 1];
  const laneY = lane => TOP_MARGIN + LANE_GAP * lane;
  const plotWidth = () => width - LEFT_MARGIN;
  const maxScrollOffset = () => Math.max(0, columnWidth * (lastColumn() + 2) + LEFT_MARGIN + 90 - width);

  // Return an event's x coordinate in the viewport. The index null stands for the end of the run.
  function eventX(index) {
    const column = index === null ? lastColumn() + 1.2 : columns[index];
    return LEFT_MARGIN + 14 + columnWidth * column - scrollOffset;
  }

  // Return the position in `visibleEvents` of the first event in or after `column`, by binary search.
  function firstVisibleFrom(column) {
    let low = 0;
    let high = visibleEvents.length;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (columns[visibleEvents[middle]] < column) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  // ---- Scrolling and zooming ----

  function scrollTo(offset) {
    scrollOffset = clamp(offset, 0, maxScrollOffset());
    requestRedraw();
  }

  // Scroll to the events from `first` to `last` if they are near or beyond an edge. Their past gets `pastShare` of the room.
  function reveal(first, last = first) {
    revealed = [first, last];
    const { pastShare = 0.7, futureMargin = 40 } = options;
    if (eventX(first) >= LEFT_MARGIN + 20 && eventX(last) <= width - futureMargin) return;
    scrollTo(Math.min(columns[first] * columnWidth - 20, columns[last] * columnWidth - pastShare * plotWidth()));
  }

  // Scale the columns by `factor`, and keep the point at `anchorX` where it is.
  function zoom(factor, anchorX = (width + LEFT_MARGIN) / 2) {
    hasZoomed = true;
    const anchorColumn = (scrollOffset + anchorX - LEFT_MARGIN) / columnWidth;
    columnWidth = clamp(columnWidth * factor, MIN_COLUMN_WIDTH, MAX_COLUMN_WIDTH);
    scrollTo(anchorColumn * columnWidth - anchorX + LEFT_MARGIN);
  }

  const zoomIn = () => zoom(ZOOM_FACTOR);
  const zoomOut = () => zoom(1 / ZOOM_FACTOR);

  // ---- SVG markup ----

  const escapeHtml = text => String(text).replace(/[&<>"]/g, char => `&#${char.charCodeAt(0)};`);

  function svgGroup(tooltip, content, attributes = "") {
    return `<g ${attributes}><title>${escapeHtml(tooltip)}</title>${content}</g>`;
  }

  function svgText(x, y, text, attributes = "") {
    return `<text x="${x}" y="${y}" fill="currentColor" ${attributes}>${escapeHtml(text)}</text>`;
  }

  function svgPath(path, color, lineWidth, attributes = "") {
    return `<path d="${path}" stroke="${color}" stroke-width="${lineWidth}" ${attributes}/>`;
  }

  const svgCircle = (x, y, radius, attributes) => `<circle cx="${x}" cy="${y}" r="${radius}" ${attributes}/>`;

  function svgBand(x, bandWidth, attributes) {
    return `<rect x="${x}" y="${BAND_TOP}" width="${bandWidth}" height="${BAND_HEIGHT}" ${attributes}/>`;
  }

  const truncate = (text, maxChars) => (text.length > maxChars ? `${text.slice(0, maxChars - 3)}...` : text);

  // Format a time for the axis, to the millisecond or better.
  const formatTime = seconds => `${Number(seconds < 1 ? seconds.toPrecision(4) : seconds.toFixed(3))} s`;

  // ---- Drawing ----

  // `what` may have the index of an event to circle (`focus`), the first and last index of events to shade (`range`), and
  // a function that returns the CSS class of a marker or an arrow from the indexes of its events (`classOf`).
  function highlight(what) {
    highlighted = what;
    requestRedraw();
  }

  // Redraw in the next animation frame, however many changes happen before it.
  function requestRedraw() {
    if (redrawPending) return;
    redrawPending = true;
    requestAnimationFrame(() => {
      redrawPending = false;
      redraw();
    });
  }

  // Return the object in which the drawing functions collect the markup of one redraw.
  function createScene() {
    const { focus = null, classOf = () => "" } = highlighted;
    const start = firstVisibleFrom(scrollOffset / columnWidth - 0.4);
    const end = firstVisibleFrom((scrollOffset + width - LEFT_MARGIN) / columnWidth + 1);
    const eventsInView = visibleEvents.slice(start, end);
    const markerArea = index => ({
      left: eventX(index) - MARKER_RADIUS,
      right: eventX(index) + MARKER_RADIUS,
      baseline: laneY(events[index].lane) + BASELINE_OFFSET,
    });
    return {
      focus,
      eventsInView,
      classOf,
      // New labels must avoid these areas, which markers and earlier labels occupy.
      occupied: eventsInView.filter(index => events[index].lane >= 0).map(markerArea),
      // These three layers of markup are stacked in this order, from bottom to top.
      background: [],
      arrows: [],
      foreground: [],
    };
  }

  const overlapsViewport = (left, right) => right >= LEFT_MARGIN - columnWidth && left <= width + columnWidth;

  // Reserve the area for a label and return its markup, or return "" if there is no room. The text of an omitted label
  // is still available as a tooltip.
  function tryLabel(scene, x, y, text) {
    const shortText = truncate(text, MAX_LABEL_CHARS);
    const right = x + CHAR_WIDTH * (shortText.length + 1);
    const collides = scene.occupied.some(
      area => x < area.right && area.left < right && Math.abs(y - area.baseline) < LINE_HEIGHT,
    );
    const coversLane = lanes.some((_, lane) => Math.abs(y - BASELINE_OFFSET - laneY(lane)) < look.lane_clearance);
    if (columnWidth < READABLE_COLUMN_WIDTH || x < LEFT_MARGIN || collides || coversLane) return "";
    scene.occupied.push({ left: x, right, baseline: y });
    return svgText(x, y, shortText, 'class="lab-st-label"');
  }

  // Draw a partition or a client operation. `drawLane` draws the other kinds of span.
  function drawSpan(scene, span) {
    const left = Math.max(PLOT_LEFT, eventX(span.begin));
    const right = eventX(span.end);
    if (!overlapsViewport(left, right) || hiddenLanes.has(span.lane)) return;
    if (span.kind === "partition") drawPartition(scene, span, left, right);
    else if (span.kind === "operation" && !hiddenTypes.has("call")) drawOperation(scene, span, left, right);
  }

  function drawPartition(scene, span, left, right) {
    const style = 'fill="currentColor" fill-opacity=".07" stroke="currentColor" stroke-opacity=".5" '
      + 'stroke-dasharray="6 3"';
    const band = svgBand(left, Math.max(1, right - left), style);
    const title = `partition: ${span.label}`;
    // The title must end before the title of the next partition begins.
    const next = spans.find(({ kind, begin }) => kind === "partition" && begin > span.begin);
    const maxChars = next ? Math.max(3, (eventX(next.begin) - left) / CHAR_WIDTH) : Infinity;
    scene.background.push(svgGroup(title, band + svgText(left + 4, 13, truncate(title, maxChars))));
  }

  // Draw an operation as a bar on the client's lane, with a tick at its call and another at its return.
  function drawOperation(scene, span, left, right) {
    const y = laneY(span.lane);
    const tickAt = x => `M${x} ${y - 7}v14`;
    const ticks = svgPath(tickAt(eventX(span.begin)) + (span.end === null ? "" : tickAt(right)), look.operation, 2);
    const bar = svgPath(`M${left} ${y}H${right}`, look.operation, 6, 'stroke-opacity=".35"');
    scene.arrows.push(svgGroup(span.label, ticks + bar), tryLabel(scene, left + 3, y - 10, span.label));
  }

  // Draw a node's line, which is dashed while the node is down or paused.
  function drawLane(scene, lane) {
    const drawSegment = (left, right, dashes = "") => {
      const path = `M${Math.max(PLOT_LEFT, left)} ${laneY(lane)}H${Math.min(width, Math.max(PLOT_LEFT, right))}`;
      scene.background.push(svgPath(path, "currentColor", 1, `stroke-opacity=".55" stroke-dasharray="${dashes}"`));
    };
    let solidFrom = PLOT_LEFT;
    for (const span of spans) {
      const dashes = look.lanes[span.kind];
      if (span.lane !== lane || !dashes) continue;
      drawSegment(solidFrom, eventX(span.begin));
      drawSegment(eventX(span.begin), eventX(span.end), dashes);
      solidFrom = eventX(span.end);
    }
    drawSegment(solidFrom, eventX(null));
  }

  function drawEvent(scene, index) {
    const event = events[index];
    const x = eventX(index);
    const y = event.lane < 0 ? HEIGHT - 24 : laneY(event.lane);
    if (isFailure(event) && !options.failures) {
      scene.background.push(
        svgBand(x - 14, 28, `fill="${look.wrong}" fill-opacity=".18" stroke="${look.wrong}"`),
        svgText(x + 17, HEIGHT - 20, event.kind.toUpperCase(), 'font-weight="700"'),
      );
    }
    if (!look.marks[event.kind]) return;

    const [path, color, filled] = look.marks[event.kind];
    // Markers shrink when the columns become too narrow for them.
    const transform = `translate(${x} ${y}) scale(${Math.min(1, columnWidth / 12)})`;
    let marker = svgPath(path, color, 2, `fill="${filled ? color : "none"}" transform="${transform}"`);
    // This invisible circle makes the marker easier to hit with the pointer.
    marker += svgCircle(x, y, 9, `fill="${TRANSPARENT}"`);
    if (index === scene.focus) marker += svgCircle(x, y, 11, 'stroke="currentColor" stroke-width="2"');
    const className = scene.classOf(index);
    const relationSign = { "is-past": "‹", "is-future": "›" }[className];
    if (relationSign && columnWidth > 8) marker += svgText(x - 3, y + 17, relationSign);

    const tooltip = `${event.time.toFixed(4)} s ${nodeName(event)} ${event.description}`;
    scene.foreground.push(svgGroup(tooltip, marker, `class="${className}" data-event="${index}"`));
    if (look.named.includes(event.kind)) scene.foreground.push(tryLabel(scene, x + 6, y - 9, event.label));
  }

  // Return the point at `fraction` of the way from `start` to `end`.
  function interpolate(start, end, fraction) {
    return { x: start.x + fraction * (end.x - start.x), y: start.y + fraction * (end.y - start.y) };
  }

  function drawFlight(scene, flight) {
    const { sent, ended, fate, source, dest } = flight;
    if (hiddenTypes.has(flight.label) || hiddenLanes.has(source) || hiddenLanes.has(dest)) return;
    if (!isShown(sent) || !isShown(ended)) return;
    const start = { x: sent === null ? PLOT_LEFT : eventX(sent), y: laneY(source) };
    let end = { x: eventX(ended), y: laneY(dest) };
    if (!overlapsViewport(start.x, end.x)) return;

    // The arrow of a message that was not delivered stops short of the receiver's lane.
    if (fate === "lost" || fate === "under way") {
      const maxFraction = ended === null ? look.sent_off * columnWidth / (end.x - start.x) : Infinity;
      const gaps = Math.abs(dest - source) || 1;
      end = interpolate(start, end, Math.min((gaps - 1 + look.lost_after) / gaps, maxFraction));
    }
    drawArrow(scene, flight, start, end);

    if (options.showsProgress && source !== dest && sent !== null && sent <= scene.focus && scene.focus < ended) {
      const progress = Math.min(1, (eventX(scene.focus) - start.x) / (end.x - start.x));
      const { x, y } = interpolate(start, end, progress);
      const [, color] = look.fates[fate];
      // The dot starts on top of the send event, so clicks must pass through it.
      scene.foreground.push(svgCircle(x, y, 5, `fill="${color}" stroke="currentColor" pointer-events="none"`));
    }
    drawArrowLabel(scene, flight, start, end);
  }

  function drawArrow(scene, { sent, ended, fate, source, dest }, start, end) {
    const [dashes, color, lineWidth, tipPath, tipFilled] = look.fates[fate];
    // A message that a node sends to itself is drawn as an arc above the lane.
    const isLoop = source === dest;
    const command = isLoop ? `Q${(start.x + end.x) / 2} ${start.y - 34} ` : "L";
    const path = `M${start.x} ${start.y}${command}${end.x} ${end.y}`;
    const line = svgPath(path, color, lineWidth, `stroke-dasharray="${dashes}"`);
    // This wide, invisible line makes the arrow easier to hit with the pointer.
    const hitArea = svgPath(path, TRANSPARENT, 9);
    const degrees = isLoop ? 55 : Math.atan2(end.y - start.y, end.x - start.x) * 180 / Math.PI;
    const transform = `translate(${end.x} ${end.y}) rotate(${degrees})`;
    const tip = svgPath(tipPath, color, 1.5, `fill="${tipFilled ? color : "none"}" transform="${transform}"`);

    const index = sent ?? ended;
    const tooltip = `${look.fate_names[fate] ?? fate}: ${lanes[events[index].lane]} ${events[index].description}`;
    const attributes = `class="${scene.classOf(sent, ended)}" data-event="${index}"`;
    scene.arrows.push(svgGroup(tooltip, line + hitArea + tip, attributes));
  }

  // Label an arrow at the first candidate position that has room.
  function drawArrowLabel(scene, flight, start, end) {
    const text = flight.label + (look.said[flight.fate] ?? "");
    const offsetY = flight.source === flight.dest ? -20 : BASELINE_OFFSET;
    // If the lanes are close together, only the middle between two of them has room.
    const gaps = Math.abs(end.y - start.y) / LANE_GAP;
    const middles = Array.from({ length: Math.round(gaps) }, (_, gap) => (gap + 0.5) / gaps);
    for (const fraction of [...look.label_places, ...middles]) {
      const { x, y } = interpolate(start, end, fraction);
      const label = tryLabel(scene, x + 5, y + offsetY, text);
      if (label) {
        // Labels go into the foreground, so that no arrow crosses one.
        scene.foreground.push(label);
        return;
      }
    }
  }

  function drawTimeAxis(scene) {
    let nextFreeX = LEFT_MARGIN;
    let previousLabel = "";
    for (const index of scene.eventsInView) {
      const x = eventX(index);
      const { time } = events[index];
      // Negative times get no label. They occur because the nodes of a real cluster start before the run's clock does.
      if (x < nextFreeX || time < 0) continue;
      const label = formatTime(time);
      if (label === previousLabel) continue;
      previousLabel = label;
      nextFreeX = x + TIME_LABEL_WIDTH;
      scene.foreground.push(svgText(x - 3, HEIGHT - 5, label));
    }
  }

  function drawRanges(scene) {
    const padding = Math.max(4, columnWidth / 2);
    const band = ([first, last], style) => svgBand(eventX(first) - padding, eventX(last) - eventX(first) + 2 * padding, `rx="5" ${style}`);
    if (highlighted.range) scene.background.push(band(highlighted.range, 'class="lab-st-current"'));
    for (const range of options.failures ?? []) {
      scene.background.push(band(range, `stroke="${look.wrong}"`));
      scene.foreground.push(svgText(eventX(range[0]) - 4, HEIGHT - 20, "✗", 'class="lab-st-label failed"'));
    }
    if (options.start) scene.foreground.push(svgText(eventX(options.start[0]) - 4, HEIGHT - 20, "⚑", 'class="lab-st-label start"'));
  }

  function redraw() {
    const scene = createScene();
    drawRanges(scene);
    for (const span of spans) drawSpan(scene, span);
    let nodeNames = "";
    lanes.forEach((name, lane) => {
      if (hiddenLanes.has(lane)) return;
      drawLane(scene, lane);
      nodeNames += svgText(8, laneY(lane) + BASELINE_OFFSET, name, 'font-weight="600"');
    });
    // Events are drawn before messages, because their labels are more important and the first label gets the room.
    for (const index of scene.eventsInView) drawEvent(scene, index);
    // For the same reason, the arrows of the highlighted events come before the others.
    const [first, last] = highlighted.range ?? [];
    const isCurrent = ({ sent }) => sent !== null && first <= sent && sent <= last;
    for (const flight of flights.filter(isCurrent)) drawFlight(scene, flight);
    for (const flight of flights) if (!isCurrent(flight)) drawFlight(scene, flight);
    // A vertical line marks the moment that the logs show.
    if (options.showsProgress && scene.focus !== null) {
      scene.background.push(svgPath(`M${eventX(scene.focus)} 14V${HEIGHT - 18}`, "currentColor", 1));
    }
    drawTimeAxis(scene);

    // The nested SVG clips the scrolling content, so that it does not cover the node names.
    const clipWidth = plotWidth() + PLOT_OVERHANG;
    const content = [...scene.background, ...scene.arrows, ...scene.foreground].join("");
    const plot = `<svg x="${PLOT_LEFT}" width="${clipWidth}" height="${HEIGHT}" `
      + `viewBox="${PLOT_LEFT} 0 ${clipWidth} ${HEIGHT}">${content}</svg>`;
    stage.innerHTML = `<svg height="${HEIGHT}" viewBox="0 0 ${width} ${HEIGHT}" font-family="system-ui,sans-serif" `
      + `font-size="11" fill="none" aria-hidden="true">${nodeNames}${plot}</svg>`;
  }

  // ---- DOM elements ----

  // Return a checkbox for each [text, value] pair in `choices`. Clearing a checkbox adds its value to `hiddenValues`.
  function createFilter(title, choices, hiddenValues) {
    const labels = choices.map(([text, value]) => {
      const onchange = () => {
        if (!hiddenValues.delete(value)) hiddenValues.add(value);
        layOutEvents();
        if (revealed) reveal(...revealed);
        options.onFilter?.();
      };
      return element("label", {}, element("input", { type: "checkbox", checked: "", onchange }), ` ${text}`);
    });
    return element("fieldset", {}, element("legend", {}, title), labels);
  }

  function toggleFilters({ target }) {
    filters.hidden = !filters.hidden;
    target.ariaExpanded = !filters.hidden;
  }

  const types = [...new Set([...events.keys()].filter(isShown).map(filterTypeOf))].sort();
  const filters = element(
    "div.lab-st-filters",
    { hidden: "" },
    createFilter("nodes", lanes.map((name, lane) => [name, lane]), hiddenLanes),
    createFilter("messages and events", types.map(type => [type, type]), hiddenTypes),
  );
  const tools = element(
    "span.lab-st-tools",
    {},
    button("", "Zoom in", zoomIn, {}, "Zoom in"),
    button("", "Zoom out", zoomOut, {}, "Zoom out"),
    button("", "Show", toggleFilters, { "aria-expanded": "false" }, "Show"),
  );
  // The stage is the viewport, which contains the diagram's SVG.
  const stage = element("div.lab-st-stage", {
    tabindex: 0,
    role: "application",
    "aria-label": "Space-time diagram",
    style: `height:${HEIGHT}px`,
  });
  onKeys(stage, {
    PageDown: () => scrollTo(scrollOffset + width * PAGE_FRACTION),
    PageUp: () => scrollTo(scrollOffset - width * PAGE_FRACTION),
    "+": zoomIn,
    "=": zoomIn,
    "-": zoomOut,
  });

  // ---- Pointer input ----

  // While a button is held down, this records where the press began. A press ends as either a click or a drag.
  let press = null;

  // Return the index of the event whose marker or arrow is under the pointer, or null.
  function indexUnder(pointerEvent) {
    const group = pointerEvent.target.closest?.("[data-event]");
    return group ? Number(group.dataset.event) : null;
  }

  function drag(pointerEvent) {
    const distance = pointerEvent.clientX - press.clientX;
    press.isDrag ||= Math.abs(distance) > DRAG_THRESHOLD;
    if (!press.isDrag) return;
    stage.setPointerCapture(pointerEvent.pointerId);
    scrollTo(press.scrollOffset - distance);
  }

  stage.addEventListener("pointerdown", pointerEvent => {
    press = { clientX: pointerEvent.clientX, scrollOffset, index: indexUnder(pointerEvent), isDrag: false };
  });
  stage.addEventListener("pointermove", pointerEvent => {
    if (press && pointerEvent.buttons) drag(pointerEvent);
    else options.onHover?.(indexUnder(pointerEvent));
  });
  stage.addEventListener("pointerup", () => {
    if (press && !press.isDrag && press.index !== null) options.onSelect(press.index);
    press = null;
  });
  stage.addEventListener("pointerleave", () => options.onHover?.(null));

  function handleWheel(wheelEvent) {
    const { deltaX, deltaY } = wheelEvent;
    if (wheelEvent.ctrlKey || wheelEvent.altKey) {
      zoom(deltaY < 0 ? WHEEL_ZOOM_FACTOR : 1 / WHEEL_ZOOM_FACTOR, wheelEvent.offsetX);
    } else if (wheelEvent.shiftKey || Math.abs(deltaX) > Math.abs(deltaY)) {
      scrollTo(scrollOffset + deltaX + deltaY);
    } else {
      // Plain vertical scrolling is left to the page.
      return;
    }
    wheelEvent.preventDefault();
  }
  stage.addEventListener("wheel", handleWheel, { passive: false });

  // ---- Size ----

  function fitToStage() {
    // The stage has no width while it is folded or detached.
    if (!stage.clientWidth) return;
    // If the user can see the revealed events now, they must still be in view afterward.
    const wasInView = revealed && eventX(revealed[0]) >= LEFT_MARGIN && eventX(revealed[0]) <= width;
    width = Math.max(MIN_WIDTH, stage.clientWidth);
    if (!hasZoomed) {
      const firstColumn = hasBeenMeasured ? scrollOffset / columnWidth : 0;
      // Narrow the columns so that the whole run fits, but not so far that the labels disappear.
      columnWidth = clamp((plotWidth() - 110) / (lastColumn() + 2), READABLE_COLUMN_WIDTH, DEFAULT_COLUMN_WIDTH);
      scrollOffset = firstColumn * columnWidth;
    }
    hasBeenMeasured = true;
    scrollTo(scrollOffset);
    if (wasInView) reveal(...revealed);
    redraw();
  }

  layOutEvents();
  new ResizeObserver(fitToStage).observe(stage);
  return {
    events, flights, nodeName, stage, tools, filters, highlight, reveal, fitToStage,
    layOut: layOutEvents,
    visibleEvents: () => visibleEvents,
  };
}
