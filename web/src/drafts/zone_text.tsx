// The Text tab: a zone as a zone file. The difference to the edited text becomes drafts.
import { useState } from "preact/hooks";
import { get, may, type WrittenSets } from "../api";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { isConfirmed } from "../parts/question";
import { VERBATIM } from "../parts/verbatim";
import { Warnings } from "../parts/warnings";
import { readZoneText, shownName } from "../reading";
import { link } from "../route";
import { texts as allTexts } from "../texts/drafts";
import { type Content, EMPTY, isSame, keyOf, merge, type Place, without } from "./content";
import type { Draft, Edit, Input } from "./machine";
import { describeWarnings, readContents, track } from "./publishing";
import { acceptInput, discardInput, draftAt, drafts, inputAt, keepInput } from "./store";

const texts = allTexts.text;
const SUMMARY_LINES = 5;

/** The text when the user began to type, and the text now. */
type Form = { base: string; edited: string };

/** Edited text that has become these drafts. It stays on the screen while they are pending. */
type Added = { text: string; drafts: Draft[] };

/** `version` changes whenever the zone does. */
export function ZoneText({ zone, version }: { zone: string; version: string }) {
  const path = `/v1/zones/${encodeURIComponent(zone)}/file?signatures=false`;
  const file = useLoad(() => get<string>(path), [zone, version]);
  return <Contents of={file}>{(text) => <Editor zone={zone} file={text} />}</Contents>;
}

function Editor({ zone, file }: { zone: string; file: string }) {
  const [added, setAdded] = useState<Added>();
  const [notes, setNotes] = useState<string[]>([]);
  const { problems, isBusy, run } = useAction();
  const id = `text ${zone}`;
  const input = inputAt(id);
  const isAddedShown = added?.drafts.every(({ place, after }) => draftAt(place)?.after === after);
  const current = added && isAddedShown ? added : { text: file, drafts: [] };
  const form = (input?.form as Form | undefined) ?? { base: current.text, edited: current.text };
  const inZone = drafts.value.filter(({ place }) => place.zone === zone && !place.view);
  const isOutdated = form.base !== current.text;
  const notShown = isOutdated ? 0 : inZone.length - current.drafts.length;

  const type = (edited: string) => {
    setNotes([]);
    if (edited === form.base) return discardInput(id);
    keepInput({
      id,
      label: texts.title(shownName(zone)),
      text: summarize(form.base, edited),
      href: link("zones", zone, "text"),
      form: { base: form.base, edited },
    });
  };
  const add = async (typed: Input) => {
    const found = await readEdits(zone, form);
    if (!found.edits.length) return setNotes([...found.notes, texts.noDifference]);
    if (!acceptInput(typed, found.edits)) return setNotes([texts.retyped]);
    const places = [...current.drafts, ...found.edits].map(({ place }) => place);
    const pending = [...new Set(places.flatMap((place) => draftAt(place) ?? []))];
    setAdded(pending.length ? { text: form.edited, drafts: pending } : undefined);
    setNotes(found.notes);
  };
  const discard = async () => {
    const question = { title: texts.discard, lines: [texts.discardHelp], yes: texts.discard };
    if (await isConfirmed(question)) await run(async () => type(form.base));
  };
  return (
    <div class="text-editor">
      <p class="dim">
        {texts.help} {notShown > 0 && texts.notShown(notShown)}
      </p>
      <textarea
        aria-label={texts.label}
        {...VERBATIM}
        value={form.edited}
        readOnly={!may("update", zone)}
        onInput={(event) => type(event.currentTarget.value)}
      />
      {isOutdated && <p role="status">{texts.outdated}</p>}
      <Problems of={problems.length ? problems : notes.map((detail) => ({ detail }))} />
      <Warnings of={describeWarnings(inZone).map((detail) => ({ detail }))} />
      {may("update", zone) && (
        <div class="tools">
          <button
            type="button"
            class="main"
            disabled={isBusy || !input}
            onClick={() => input && run(() => track(add(input)))}
          >
            {texts.add}
          </button>
          {input && (
            <button type="button" class="quiet" onClick={discard}>
              {texts.discard}
            </button>
          )}
        </div>
      )}
    </div>
  );
}

/** Return the first lines that differ, as a reminder for the tray. */
function summarize(base: string, edited: string): string {
  const [oldLines, newLines] = [base.split("\n"), edited.split("\n")];
  const lines = [
    ...without(newLines, oldLines).map((line) => `+ ${line}`),
    ...without(oldLines, newLines).map((line) => `− ${line}`),
  ];
  return [...lines.slice(0, SUMMARY_LINES), ...(lines[SUMMARY_LINES] ? ["…"] : [])].join("\n");
}

type Written = { place: Place; content: Content };

function byKey(zone: string, { rrsets }: WrittenSets): Map<string, Written> {
  return new Map(
    rrsets.map(({ name, type, ttl, records, comment }) => {
      const place = { zone, name, type };
      return [keyOf(place), { place, content: { ttl, records, disabled: [], comment } }];
    }),
  );
}

/** Let the node read both texts. Return the edits that make up the difference, and remarks. */
async function readEdits(zone: string, form: Form): Promise<{ edits: Edit[]; notes: string[] }> {
  const before = byKey(zone, await readZoneText(zone, form.base));
  const reading = await readZoneText(zone, form.edited);
  const after = byKey(zone, reading);
  const notes = [...reading.notes];
  const changes = [...new Map([...after, ...before])].flatMap(([key, { place }]) => {
    const old = before.get(key)?.content ?? EMPTY;
    const written = after.get(key)?.content ?? EMPTY;
    const now = { ...written, ttl: written.ttl ?? old.ttl };
    if (place.type === "SOA" && !now.records.length) {
      notes.push(texts.keepsSoa);
      return [];
    }
    return isSame(old, now) ? [] : [{ place, old, now }];
  });
  // A zone file leaves out disabled records. They are not edited here, and must survive.
  const stored = await readContents(changes.map(({ place }) => place));
  const edits = changes.map(({ place, old, now }, n): Edit => {
    const there = stored[n] ?? EMPTY;
    const isAllDisabled = !old.records.length && !there.records.length;
    const seen = isAllDisabled ? there : { ...old, disabled: there.disabled };
    const warnings = reading.warnings
      .filter(({ name, type }) => keyOf({ zone, name, type }) === keyOf(place))
      .map(({ detail }) => detail);
    return { place, seen, update: (pending) => merge(old, pending, now), warnings };
  });
  return { edits, notes };
}
