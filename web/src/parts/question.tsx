// Asks before something with a large effect is done, and says what goes.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { me } from "../api";
import { t } from "../texts";
import { readable } from "../wording";
import { Dialog } from "./dialog";
import { RecordLines } from "./record_lines";

export type Question = { title: string; lines: string[]; yes: string; isHarmless?: boolean; choice?: ComponentChildren };

const asked = signal<(Question & { answer: (isMeant: boolean) => void }) | null>(null);

// A question must not stay on the login form, where the next person could read and answer it.
me.subscribe((account) => account || asked.peek()?.answer(false));

/** Return whether the user confirms it; anything but a click at *yes* means no. */
export function isConfirmed(question: Question): Promise<boolean> {
  asked.value?.answer(false);
  return new Promise((resolve) => {
    const answer = (isMeant: boolean) => {
      asked.value = null;
      resolve(isMeant);
    };
    asked.value = { ...question, answer };
  });
}

/** Return whether *line* shows a record that goes or comes. */
const isRecord = (line: string): boolean => /^[-+] /.test(line);

/** The question that is open, on top of everything else. */
export function OpenQuestion() {
  const question = asked.value;
  if (!question) return null;
  return (
    <Dialog key={question.title} title={question.title} onClose={() => question.answer(false)}>
      {question.lines.filter((line) => !isRecord(line)).map((line) => (
        <p key={line}>{readable(line)}</p>
      ))}
      {question.lines.some(isRecord) && (
        <div class="revision">
          <RecordLines lines={question.lines.filter(isRecord)} />
        </div>
      )}
      {question.choice}
      <div class="tools answers">
        <button class={question.isHarmless ? "main" : "danger"} onClick={() => question.answer(true)}>
          {question.yes}
        </button>
        <button autofocus onClick={() => question.answer(false)}>
          {t.cancel}
        </button>
      </div>
    </Dialog>
  );
}
