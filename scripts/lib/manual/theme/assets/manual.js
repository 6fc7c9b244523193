// Helps people who use a keyboard or a screen reader, once the theme has built the page.
addEventListener("load", () => {
  // Wide tables scroll sideways.
  for (const table of document.querySelectorAll(".md-typeset__scrollwrap")) table.tabIndex = 0;
  // Copy buttons and the parts of the table of contents are no landmarks.
  for (const part of document.querySelectorAll(".md-code__nav, .md-nav--secondary nav")) {
    part.role = "none";
    part.removeAttribute("aria-label");
  }
});
