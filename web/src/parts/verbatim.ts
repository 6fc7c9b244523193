/** Attributes of fields whose text phones must not correct. */
export const VERBATIM = {
  autocapitalize: "none",
  autocomplete: "off",
  // With this spelling, Preact sets the attribute. The boolean property would take "off" for true.
  autoCorrect: "off",
  spellcheck: false,
} as const;
