// Connects the record editor to the drafts. Every keystroke is kept as an input at once; the draft
// changes only when the user keeps the edit and the node has read it.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { type Problem, sentence } from "../api";
import {
  acceptInput,
  asPublished,
  begin,
  type Content,
  draftAt,
  end,
  type Input,
  inputAt,
  isSame,
  keepInput,
  merge,
  type Place,
  refuseInput,
  shown,
  track,
} from "../drafts";
import { problemsOf } from "../parts/loading";
import { fieldsOf, type ReadSet, readRecords, shownName } from "../reading";
import { link } from "../route";
import { texts } from "../texts/records";
import { contentFrom, type Form, formOf, inputIdOf, lacksValue, typedValue } from "./editor_form";
import { describer } from "./record_row";
import type { Row } from "./rows";

/** `from` is the content that the form was filled with, and `seen` the published one. */
type Typed = { kind: "editor"; form: Form; from: Content; seen: Content };
type EditorInput = Input & { place: Place; form: Typed };

const TYPING_PAUSE_MS = 250;

const isEditorInput = (input?: Input): input is EditorInput =>
  (input?.form as Typed | undefined)?.kind === "editor";

export const sentences = (problems: Problem[]) => problems.map(sentence).join(" ");

/** Returns the address of the table, filtered for the name of `place`. */
function linkTo({ zone = "", view, name }: Place): string {
  return link("zones", zone, ...(view ? ["view", view] : ["records"]), name);
}

function readForm({ zone = "", view, name, type }: Place, form: Form): Promise<ReadSet> {
  const values = form.values.map((value) => typedValue(value, fieldsOf(type).length));
  return readRecords(zone, { name, type, view, ttl: form.ttl, values });
}

/** Returns the function that makes a draft agree with a form that the node has read. */
function updateFor({ form, from, seen }: Typed, reading: ReadSet) {
  const to = contentFrom(form, reading.values, reading.ttl);
  return (now: Content): Content => {
    // The draft can change while the user types, for example through the add row.
    const merged = merge(from, now, to);
    const isAsInBase = seen.state === "base" && isSame(merged, { ...seen, state: undefined });
    return isAsInBase ? seen : merged;
  };
}

type OnRead = (form: Form, reading: ReadSet | undefined) => void;

/** Returns the node's reading of `input` if that is valid, and otherwise stores the objection. */
async function validate(input: EditorInput, onRead: OnRead): Promise<ReadSet | undefined> {
  const { place, form: typed } = input;
  const isLatest = () => inputAt(input.id)?.form === typed;
  if (!isLatest()) return undefined;
  try {
    const reading = await readForm(place, typed.form);
    if (!isLatest()) return undefined;
    onRead(typed.form, reading);
    if (!reading.problems.length && !lacksValue(typed.form, reading.values)) return reading;
    refuseInput(input, sentences(reading.problems) || texts.editor.noValue);
  } catch (error) {
    onRead(typed.form, undefined);
    refuseInput(input, sentences(problemsOf(error)));
  }
  return undefined;
}

/** Makes the input `id` a pending change if it is valid. Returns whether the edit is finished. */
async function submit(id: string, onRead: OnRead): Promise<boolean> {
  const input = inputAt(id);
  if (!isEditorInput(input)) return true;
  const reading = await validate(input, onRead);
  if (!reading) return false;
  const { place, form: typed } = input;
  const warnings = reading.warnings.map(sentence);
  return acceptInput(input, [
    { place, seen: typed.seen, update: updateFor(typed, reading), warnings },
  ]);
}

/** Returns a text that is equal for two forms if the node would read them alike. */
const textOf = ({ values, ttl }: Form) => JSON.stringify([values.map(({ fields }) => fields), ttl]);

/**
 * Returns the editor's form for a row, functions to change and keep it, and the node's last reading.
 * `isRead` says whether that reading is of what the fields hold now.
 */
export function useForm(row: Row) {
  const { place, loaded } = row;
  const id = inputIdOf(place);
  const [last, setLast] = useState<{ text: string; reading: ReadSet | undefined }>();
  const onRead: OnRead = (form, reading) => setLast({ text: textOf(form), reading });

  const current = (): Typed => {
    const input = inputAt(id);
    if (isEditorInput(input)) return input.form;
    const from = shown(place, loaded);
    const form = formOf(from, describer(row), fieldsOf(place.type).length);
    return { kind: "editor", form, from, seen: draftAt(place)?.before ?? from };
  };

  const change = (update: (form: Form) => Partial<Form>) => {
    const typed = current();
    const form = { ...typed.form, ...update(typed.form) };
    const input: EditorInput = {
      id,
      place,
      label: `${shownName(place.name)} ${place.type}`,
      text: form.values.map(({ fields }) => fields.join(" ")).join(", "),
      href: linkTo(place),
      form: { ...typed, form },
    };
    keepInput(input);
    setTimeout(() => validate(input, onRead), TYPING_PAUSE_MS);
  };
  const keep = () => track(submit(id, onRead));

  useLayoutEffect(() => {
    begin(place, asPublished(place, loaded));
    return () => end(place);
  }, []);
  useEffect(() => {
    const input = inputAt(id);
    if (isEditorInput(input)) void validate(input, onRead);
  }, []);

  // The fields also change without typing: when a draft is discarded, or a colleague publishes.
  const { form } = current();
  const input = inputAt(id);
  const text = textOf(form);
  const isRead = last?.text === text;
  const needsReading = !input && !isRead;
  useEffect(() => {
    if (!needsReading) return;
    let isCurrent = true;
    // Without this reading, only the offer of a PTR record and the warnings are missing.
    void readForm(place, form)
      .catch(() => undefined)
      .then((reading) => isCurrent && onRead(form, reading));
    return () => {
      isCurrent = false;
    };
  }, [text, needsReading]);

  return { form, change, keep, reading: last?.reading, isRead, input };
}
