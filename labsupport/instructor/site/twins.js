// Add the controls that step through the frames of the recording that contains this script.
(recording => {
  const frames = [...recording.querySelectorAll(":scope > .lab-frame")];
  const position = () => frames.findIndex(frame => !frame.hidden);
  const status = () => `${position() + 1} of ${frames.length}`;
  const controls = new Controls({ stops: () => [...frames.keys()], position, go, status }, recording);
  frames[0].before(controls.element);

  function go(index) {
    frames.forEach((frame, other) => (frame.hidden = other !== index));
    controls.draw();
    controls.slider.ariaValueText = frames[index].querySelector(".lab-frame-caption").textContent;
  }

  go(position());
})(document.currentScript.closest(".lab-recording"));
