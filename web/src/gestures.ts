// Tells the user's actions apart, and keeps a double click from sending a request twice.

/** *gestures* counts clicks, keys and changed fields. *requests* counts the changes that the page has sent. */
export const counts = { gestures: 0, requests: 0 };

let requestsBeforeClick = 0;

const isWithin = ({ target }: Event, selector: string): boolean =>
  target instanceof Element && target.closest(selector) !== null;

function count(event: Event): void {
  // The answer to a question continues the action that has asked it.
  if (!isWithin(event, ".answers")) counts.gestures++;
}

/** Drop the second click even if the reply has come already. By then it would hit whatever has
 * taken the button's place, such as Resume after Pause, or the Undo of the undo. */
function filterClick(event: MouseEvent): void {
  const isRepeated = event.detail > 1 && isWithin(event, "button, [type=checkbox]");
  if (isRepeated && counts.requests !== requestsBeforeClick) {
    event.preventDefault();
    event.stopImmediatePropagation();
    return;
  }
  if (event.detail <= 1) requestsBeforeClick = counts.requests;
  count(event);
}

addEventListener("click", filterClick, true);
addEventListener("keydown", count, true);
addEventListener("change", count, true);
