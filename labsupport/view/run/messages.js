// Show the run's space-time diagram, with the current step marked. A click on an event goes to its step.

const LANES_PX = 150;

class Messages {
  constructor(viewer, { lanes, flights, spans }) {
    this.viewer = viewer;
    const { steps } = viewer.run;
    const events = [];
    const stepOf = [];
    // These are the indexes of each step's first and last event.
    this.ranges = steps.map((step, index) => {
      step.marks.forEach(([kind, node, , , label], number) => {
        // On real servers, one sentence describes both ends of a message.
        const [sentence] = step.events[number] ?? step.events[0];
        const words = sentence.replace(`${node || "network:"} `, "");
        events.push([step.at_s, kind, node && !lanes.includes(node) ? null : lanes.indexOf(node), label, words]);
        stepOf.push(index);
      });
      return [events.length - step.marks.length, events.length - 1];
    });
    const failed = viewer.failedSteps();
    const isShown = index => {
      const [, kind, lane] = events[index];
      // A violation is drawn only if it is the failed step itself. Otherwise it is just where the check stopped.
      const isRemark = kind === "violation" && !(failed.includes(stepOf[index]) && steps[stepOf[index]].kind === kind);
      const isDrawn = viewer.run.is_real ? kind === "lose" || kind in LOOK.marks : viewer.isListed(stepOf[index]);
      return lane !== null && isDrawn && !isRemark;
    };
    this.diagram = createDiagram({ lanes, events, flights, spans }, LOOK, {
      laneGap: clamp(LANES_PX / lanes.length, 20, 46),
      topMargin: spans.some(([kind]) => kind === "partition") ? 38 : 30, // A partition has a title above the lanes.
      isShown,
      // On real servers, the crash that turns a message into a failure comes after it.
      ...(viewer.run.is_real && { pastShare: 0.35, futureMargin: 200 }),
      // A broadcast fans out from one point. On real servers, the deliveries within a step must show their order.
      isStacked: index => !viewer.run.is_real && stepOf[index] === stepOf[index - 1],
      failures: failed.map(index => this.ranges[index]),
      start: viewer.run.is_start && this.ranges[viewer.run.opening],
      onSelect: index => viewer.go(stepOf[index]),
    });
    this.element = pane("messages", "Messages", this.diagram.tools, this.diagram.filters, this.diagram.stage);
  }

  draw() {
    const { stepFilter, cursor, run } = this.viewer;
    const onlyCauses = !run.is_real && stepFilter === isCause;
    // The filter always keeps the current step, so its result changes with the position.
    if (onlyCauses || this.wasFiltered) this.diagram.layOut();
    this.wasFiltered = onlyCauses;
    const range = this.ranges[cursor.index];
    this.diagram.highlight({ range });
    this.diagram.reveal(...range);
  }
}
