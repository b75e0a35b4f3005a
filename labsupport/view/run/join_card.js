// A run is recorded after its verdict has been displayed, so its viewer arrives as a second output of the cell. Move it
// into the verdict's card, where it replaces the diagram of the verdict's excerpt.
(() => {
  const output = document.currentScript.closest(".lab-card");
  const cards = output?.closest(".jp-OutputArea")?.querySelectorAll(".jp-OutputArea-executeResult .lab-result") ?? [];
  const card = [...cards].at(-1);
  if (!card) return;
  const fold = card.querySelector(".lab-steps");
  if (fold) {
    fold.firstElementChild.textContent = output.querySelector("summary").textContent; // Until now, it had only a diagram.
    fold.lastElementChild.replaceWith(output.querySelector(".lab-run"));
  } else {
    (card.querySelector(".lab-production") ?? card).append(output.querySelector(".lab-steps"));
  }
  output.remove();
})();
