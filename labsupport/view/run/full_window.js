// Let the viewer fill the window. It moves into a modal dialog, because a notebook clips anything else to its cell.

class FullWindow {
  constructor(viewer) {
    this.viewer = viewer;
    this.dialog = element("dialog", { "aria-label": viewer.dataset.title, onclose: () => this.arrange(false) });
    this.button = button(".link", "window", () => (this.dialog.open ? this.dialog.close() : this.arrange(true)), {}, "Fill window");
  }

  arrange(isFull) {
    const { viewer, dialog } = this;
    viewer.style.minHeight = isFull ? `${viewer.offsetHeight}px` : ""; // The page behind the dialog stays in place.
    // Jupyter would take Escape for itself, and its other shortcuts would change cells that the user cannot see.
    viewer.toggleAttribute("data-lm-suppress-shortcuts", isFull);
    (isFull ? dialog : viewer.shadowRoot).append(viewer.frame);
    if (isFull) dialog.showModal();
    this.button.textContent = isFull ? "Close (Esc)" : "Fill window";
    viewer.draw(true);
    viewer.frame.focus({ preventScroll: true });
  }
}
