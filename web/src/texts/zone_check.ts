// The texts about the check of a zone.
import { t } from "../texts";

export const texts = {
  running: "Asking the parent zone and the name servers. This may take half a minute …",
  again: "Check again",
  verdicts: {
    fine: "No mistakes were found.",
    incomplete: "No mistakes were found, but not everything could be checked.",
  },
  mistakes: (errors: number, warnings: number) =>
    `The check found ${t.count(errors, "error")} and ${t.count(warnings, "warning")}.`,
  from: (node: string) => `As seen from node ${node}.`,
  severities: { error: "Error", warning: "Warning", unchecked: "Not checked", note: "Note" },
  omitted: (number: number) => `And ${t.count(number, "more finding")} of these kinds.`,
  acknowledge: "Acknowledge",
  acknowledgeHint: "Accept this finding, so that it raises no alarm",
  acknowledged: "Accepted",
  acknowledgedBy: (by: string, note: string) => `Acknowledged by ${by}${note ? `: ${note}` : "."}`,
  withdraw: "Withdraw",
  daily: "Check all zones daily",
};
