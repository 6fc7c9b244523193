// The row that adds a record. Submitting never waits for the node: the entry moves into an input of
// its own, and the fields are free for the next record at once. An entry that the node refuses
// comes back as another row, to be corrected or discarded.
import { batch, signal } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { sentence } from "../api";
import {
  acceptInput,
  addRecords,
  asPublished,
  beforePublish,
  type Content,
  contentOf,
  discardInput,
  draftAt,
  type Edit,
  type Input,
  inputAt,
  inputs,
  keepInput,
  keyOf,
  type Place,
  refuseInput,
  served,
  shown,
  track,
} from "../drafts";
import { Problems, problemsOf } from "../parts/loading";
import { VERBATIM } from "../parts/verbatim";
import { Warnings } from "../parts/warnings";
import { fieldsOf, type ReadSet, readRecords, shownName, shownValue } from "../reading";
import { TYPES } from "../record_types";
import { texts } from "../texts/records";
import { DraftProblems, PtrOffer } from "./advice";
import { sentences } from "./editing";
import { isTxtRecord, pastedValues } from "./editor_form";
import { dataOf, type Entry, leadingFields, linesFor, splitData } from "./entry";
import { NextStep } from "./next_step";
import type { Scope } from "./rows";

/** `isSubmitted` is false for the text in the add row itself. */
type Typed = { kind: "entry"; scope: Scope; entry: Entry; isSubmitted: boolean };
type EntryInput = Input & { form: Typed };
/** The record that was added last. `isNew` is false if it was there already. */
type Outcome = { place: Place; reading: ReadSet; isNew: boolean; effects: string[] };

/** The ids of the entries that the node is reading. */
const inFlight = signal<string[]>([]);

const isEntry = (input?: Input): input is EntryInput =>
  (input?.form as Typed | undefined)?.kind === "entry";

function inputOf(id: string, scope: Scope, entry: Entry, isSubmitted: boolean): EntryInput {
  return {
    id,
    label: texts.add.label(shownName(scope.zone)),
    text: [entry.name || "@", entry.ttl, entry.type, dataOf(entry)].filter(Boolean).join(" "),
    href: location.hash,
    form: { kind: "entry", scope, entry, isSubmitted },
  };
}

/**
 * Returns the edit that adds records to those at `place`. Without a `ttl` they get the TTL of the
 * others, or else the node's default.
 */
export function additionAt(
  place: Place,
  found: Pick<ReadSet, "existing" | "default_ttl">,
  records: string[],
  ttl: number | null,
): Edit {
  return {
    place,
    seen: asPublished(place, contentOf(found.existing)),
    update: (now: Content) => addRecords(records, ttl ?? now.ttl ?? found.default_ttl)(now),
  };
}

/** Returns sentences about what an addition does to the records that are there already. */
export function sideEffects({ place, seen, update }: Edit): string[] {
  const before = shown(place, seen);
  const after = update(before);
  const title = `${shownName(place.name)} ${place.type}`;
  const found = before.disabled
    .filter((data) => after.records.includes(data))
    .map((data) => texts.effects.enabled(`${title} ${shownValue(place.type, data).display}`));
  const hasRecords = served(before).length + before.disabled.length > 0;
  if (hasRecords && before.ttl !== null && after.ttl !== null && before.ttl !== after.ttl) {
    found.push(texts.effects.ttl(title, before.ttl, after.ttl));
  }
  if (before.comment && before.comment !== after.comment) {
    found.push(texts.effects.comment(title, before.comment));
  }
  return found;
}

async function read(input: EntryInput): Promise<Outcome | undefined> {
  const { scope, entry } = input.form;
  const { name, type, ttl } = entry;
  const values = [{ text: dataOf(entry) }];
  const reading = await readRecords(scope.zone, { name, type, ttl, values, view: scope.view });
  const data = reading.values[0]?.data;
  if (reading.problems.length || !reading.name || data === undefined) {
    const invalid = reading.problems.map(({ field = "value", part }) =>
      part !== undefined && part < leadingFields(type).length ? `part ${part}` : field,
    );
    refuseInput(input, sentences(reading.problems) || texts.add.noValue, invalid);
    return undefined;
  }
  const place = { ...scope, name: reading.name, type };
  const addition = additionAt(place, reading, [data], ttl.trim() ? reading.ttl : null);
  const before = shown(place, addition.seen);
  const isNew = before.state === "hidden" || !before.records.includes(data);
  const effects = sideEffects(addition);
  const isAccepted = acceptInput(input, [
    { ...addition, warnings: reading.warnings.map(sentence) },
  ]);
  return isAccepted ? { place, reading, isNew, effects } : undefined;
}

/** Has the node read an entry, and adds the record to the drafts if it has no problem. */
async function submit(input: EntryInput): Promise<Outcome | undefined> {
  batch(() => {
    inFlight.value = [...inFlight.value, input.id];
    keepInput(input);
  });
  try {
    return await track(read(input));
  } catch (error) {
    refuseInput(input, sentences(problemsOf(error)));
    return undefined;
  } finally {
    inFlight.value = inFlight.value.filter((id) => id !== input.id);
  }
}

/** Returns the submitted entries that wait for the user, not for the node. */
const waitingEntries = () =>
  inputs.value
    .filter(isEntry)
    .filter(({ id, form }) => form.isSubmitted && !inFlight.value.includes(id));

// An entry without a problem was corrected, or the page was reloaded before the node had read it.
beforePublish(() =>
  Promise.all(
    waitingEntries()
      .filter(({ problem }) => !problem)
      .map(submit),
  ),
);

type FormProps = {
  entry: Entry;
  label: string;
  problem?: string | undefined;
  invalid?: string[] | undefined;
  onChange: (change: Partial<Entry>) => void;
  /** Returns whether the entry was submitted, which needs a value. */
  onSubmit: () => boolean;
  onDiscard?: () => void;
  onPasteLines?: (text: string) => void;
  onPasteValues: (values: string[]) => void;
};

function EntryForm({ entry, label, problem, invalid = [], onChange, ...handlers }: FormProps) {
  const labels = texts.add;
  const field = (name: "name" | "type" | "value" | "ttl") => ({
    name,
    value: entry[name],
    "aria-label": labels[name],
    "aria-invalid": invalid.includes(name),
    onInput: (event: Event) => onChange({ [name]: (event.target as HTMLInputElement).value }),
  });
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    if (!handlers.onSubmit()) {
      const fields = [...form.querySelectorAll<HTMLInputElement>(".parts input")];
      fields.find(({ value }) => !value.trim())?.focus();
      return;
    }
    // The next key may come before the fields are drawn again.
    for (const input of form.querySelectorAll("input")) input.value = "";
    form.closest(".adding")?.querySelector<HTMLElement>("[name=name]")?.focus();
  };
  const parts = leadingFields(entry.type);
  const leading = parts.map((_, part) => entry.leading?.[part] ?? "");
  // Whole record data, such as "10 mail", fills all fields, whichever of them it is entered in.
  const onData = (toChange: (text: string) => Partial<Entry>) => (event: InputEvent) => {
    const { value, form } = event.target as HTMLInputElement;
    const split = event.isComposing ? undefined : splitData(entry.type, value);
    onChange(split ?? toChange(value));
    if (split) form?.querySelector<HTMLElement>("[name=value]")?.focus();
  };
  // Text with a blank in it is more than a name.
  const onPaste = (event: ClipboardEvent) => {
    const text = event.clipboardData?.getData("text") ?? "";
    if (!handlers.onPasteLines || !/\S[\s,;]+\S/.test(text)) return;
    event.preventDefault();
    handlers.onPasteLines(text);
  };
  // The input would join several lines into one value, and a whole record would lose its name.
  const onPasteValue = (event: ClipboardEvent) => {
    const text = event.clipboardData?.getData("text") ?? "";
    const bringsName = !entry.name.trim() && isTxtRecord(text);
    if (pastedValues(text).length < 2 && !bringsName) return;
    event.preventDefault();
    const { value, selectionStart, selectionEnd } = event.target as HTMLInputElement;
    const whole = value.slice(0, selectionStart ?? 0) + text + value.slice(selectionEnd ?? 0);
    handlers.onPasteValues(pastedValues(whole));
  };
  const hint = fieldsOf(entry.type)
    .slice(parts.length)
    .map((each) => each.hint);
  return (
    <form
      class={handlers.onDiscard ? "record-entry refused" : "record-entry add"}
      aria-label={label}
      onSubmit={onSubmit}
    >
      <input {...VERBATIM} {...field("name")} placeholder={labels.nameHint} onPaste={onPaste} />
      <select {...field("type")}>
        {TYPES.filter((type) => type !== "SOA").map((type) => (
          <option key={type}>{type}</option>
        ))}
      </select>
      <div class="parts">
        {parts.map(({ label, kind }, part) => (
          <input
            key={label}
            {...VERBATIM}
            value={leading[part]}
            aria-label={labels.part(label)}
            aria-invalid={invalid.includes(`part ${part}`)}
            placeholder={label}
            inputMode={kind === "number" ? "numeric" : "text"}
            onInput={onData((text) => ({ leading: leading.with(part, text) }))}
            onPaste={onPasteValue}
          />
        ))}
        <input
          {...VERBATIM}
          {...field("value")}
          placeholder={labels.valueHint(hint.join(" "))}
          onInput={onData((value) => ({ value }))}
          onPaste={onPasteValue}
        />
      </div>
      <input {...VERBATIM} {...field("ttl")} placeholder={labels.ttlHint} />
      <div class="buttons">
        <button type="submit" class={handlers.onDiscard ? "" : "add-entry"}>
          {handlers.onDiscard ? labels.retry : labels.submit}
        </button>
        {handlers.onDiscard && (
          <button type="button" class="quiet" onClick={handlers.onDiscard}>
            {labels.discard}
          </button>
        )}
      </div>
      <Problems of={problem ? [{ detail: problem }] : []} />
    </form>
  );
}

/** Returns the start of a long value, such as a DKIM key, which would fill a phone's screen. */
const abridge = (value: string): string => value.replace(/^(.{50}).{2,}/u, "$1…");

function Notice({ outcome: { place, reading, isNew, effects } }: { outcome: Outcome }) {
  const draft = draftAt(place);
  const isPending = Boolean(draft);
  const data = reading.values[0]?.data ?? "";
  // The record may have been published, discarded or edited since.
  if (draft ? !served(draft.after).includes(data) : isNew) return null;
  const notes = isPending ? effects.map((detail) => ({ detail })) : [];
  const record = `${shownName(place.name)} ${place.type} ${abridge(reading.values[0]?.display ?? "")}`;
  return (
    <>
      <p class="dim">{isPending ? texts.add.added(record) : texts.add.exists(record)}</p>
      {!place.view && <PtrOffer reading={reading} addresses={[data]} />}
      <DraftProblems place={place} />
      <Warnings of={[...reading.warnings, ...notes]} />
    </>
  );
}

type Props = {
  scope: Scope;
  /** Changes whenever the zone does. */
  version: string;
  /** Called with the key of the row that has got a record. */
  onAdded: (key: string) => void;
  onPasteLines: (text: string) => void;
};

export function AddRow({ scope, version, onAdded, onPasteLines }: Props) {
  const id = JSON.stringify(["add row", scope.zone, scope.view]);
  const [outcome, setOutcome] = useState<Outcome>();
  // The type stays for the next record. On its own it is nothing that the tray has to list.
  const [, setType] = useState("A");
  const lastType = useRef("A");
  const entryAt = (at: string): Entry => {
    const input = inputAt(at);
    return isEntry(input)
      ? input.form.entry
      : { name: "", type: lastType.current, value: "", ttl: "" };
  };

  const change = (update: Partial<Entry>) => {
    const entry = { ...entryAt(id), ...update };
    lastType.current = entry.type;
    setType(entry.type);
    if (entry.name || dataOf(entry) || entry.ttl) keepInput(inputOf(id, scope, entry, false));
    else discardInput(id);
  };
  /** Submits the entry of the input `from`, if it has a value. */
  const send = (from: string): boolean => {
    const entry = entryAt(from);
    if (!entry.value.trim()) return false;
    const ownId =
      from === id ? `entry ${crypto.getRandomValues(new Uint32Array(2)).join("-")}` : from;
    const submitted = submit(inputOf(ownId, scope, entry, true));
    if (from === id) discardInput(id);
    void submitted.then((found) => {
      if (!found) return;
      setOutcome(found);
      onAdded(keyOf(found.place));
    });
    return true;
  };
  const pasteValues = (from: string, values: string[]) => {
    onPasteLines(linesFor(entryAt(from), values));
    discardInput(from);
  };
  useEffect(() => beforePublish(() => void send(id)), []);

  const refused = waitingEntries().filter(
    ({ form }) => form.scope.zone === scope.zone && form.scope.view === scope.view,
  );
  const box = useRef<HTMLDivElement>(null);
  const enterAddress = (name: string) => {
    change({ name, type: "A" });
    box.current?.querySelector<HTMLElement>("[name=value]")?.focus();
  };
  // On a phone, the zone's header scrolls away to leave room for the records.
  const hasRefused = refused.length > 0;
  useLayoutEffect(() => {
    if (hasRefused) box.current?.scrollIntoView();
  }, [hasRefused]);
  return (
    <div class="adding" ref={box}>
      {!scope.view && (
        <NextStep
          zone={scope.zone}
          version={version}
          isBusy={Boolean(entryAt(id).value)}
          onEnter={enterAddress}
        />
      )}
      <EntryForm
        entry={entryAt(id)}
        label={texts.add.form}
        onChange={change}
        onSubmit={() => send(id)}
        onPasteLines={onPasteLines}
        onPasteValues={(values) => pasteValues(id, values)}
      />
      {refused.map((input, index) => (
        <EntryForm
          key={input.id}
          entry={input.form.entry}
          label={texts.add.refused(index + 1)}
          problem={input.problem}
          invalid={input.invalid}
          onChange={(update) =>
            keepInput(inputOf(input.id, scope, { ...entryAt(input.id), ...update }, true))
          }
          onSubmit={() => send(input.id)}
          onPasteValues={(values) => pasteValues(input.id, values)}
          onDiscard={() => discardInput(input.id)}
        />
      ))}
      <div class="add-notice" aria-live="polite">
        {outcome && <Notice outcome={outcome} />}
      </div>
    </div>
  );
}
