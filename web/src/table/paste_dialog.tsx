// Adds many records from pasted text. It shows what the node understood before anything is added.
import { useEffect, useRef, useState } from "preact/hooks";
import {
  acceptInput,
  beforePublish,
  type Content,
  discardInput,
  type Edit,
  inputAt,
  keepInput,
} from "../drafts";
import { Dialog } from "../parts/dialog";
import { Problems, useLoad } from "../parts/loading";
import { VERBATIM } from "../parts/verbatim";
import { Warnings } from "../parts/warnings";
import { type Note, type ReadLines, readLines, shownName } from "../reading";
import { t } from "../texts";
import { texts } from "../texts/records";
import { shortName } from "./actions";
import { additionAt, sideEffects } from "./add_row";
import { RefusedLines } from "./refused_lines";
import type { Scope } from "./rows";

const TYPING_PAUSE_MS = 200;
const PREVIEW_ROWS_MAX = 500;

const idOf = ({ zone, view }: Scope) => JSON.stringify(["pasted lines", zone, view]);

/** Returns the text that was pasted for `scope` and is not added yet. */
export const pastedText = (scope: Scope) => inputAt(idOf(scope))?.text ?? "";

export function keepPastedText(scope: Scope, text: string): void {
  const label = texts.paste.label(shownName(scope.zone));
  if (text) keepInput({ id: idOf(scope), label, text, href: location.hash });
  else discardInput(idOf(scope));
}

const withLines = (notes: Note[]) =>
  notes.map(({ line, detail }) => ({ detail: line ? texts.paste.atLine(line, detail) : detail }));

function editsFor(scope: Scope, rrsets: ReadLines["rrsets"]): Edit[] {
  return rrsets.map((rrset) => {
    const place = { ...scope, name: rrset.name, type: rrset.type };
    const records = rrset.values.map(({ data }) => data);
    const addition = additionAt(place, rrset, records, rrset.ttl);
    const update = (now: Content) => ({
      ...addition.update(now),
      comment: rrset.comment || now.comment,
    });
    return { ...addition, update };
  });
}

function Preview({ zone, rrsets }: { zone: string; rrsets: ReadLines["rrsets"] }) {
  const records = rrsets.flatMap((rrset) => rrset.values.map((value) => ({ rrset, value })));
  if (!records.length) return null;
  const { name, type, value, ttl } = texts.columns;
  const caption = texts.paste.understood(records.length);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard has to be able to scroll it.
    <section class="understood" aria-label={caption} tabIndex={0}>
      <p>{caption}</p>
      <table>
        <thead>
          <tr>
            {[name, type, value, ttl].map((heading) => (
              <th key={heading}>{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {records.slice(0, PREVIEW_ROWS_MAX).map(({ rrset, value }) => (
            <tr key={`${rrset.name} ${rrset.type} ${value.data}`}>
              <td>{shortName(rrset.name, zone)}</td>
              <td class="type">{rrset.type}</td>
              <td>
                <code>{value.display}</code>
                {rrset.comment && <span class="comment">{rrset.comment} </span>}
                {rrset.existing?.records.length ? (
                  <small>
                    {rrset.existing.records.includes(value.data)
                      ? texts.paste.exists
                      : texts.paste.joins(rrset.existing.records.length)}
                  </small>
                ) : null}
              </td>
              <td class="type">{rrset.ttl ?? rrset.default_ttl}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {records.length > PREVIEW_ROWS_MAX && (
        <p class="dim">{texts.moreValues(records.length - PREVIEW_ROWS_MAX)}</p>
      )}
    </section>
  );
}

export function PasteDialog({ scope, onClose }: { scope: Scope; onClose: () => void }) {
  const text = pastedText(scope);
  const reading = useLoad(async () => {
    await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
    if (!text.trim() || text !== pastedText(scope)) return undefined;
    return { text, ...(await readLines(scope.zone, text, scope.view)) };
  }, [text]);
  const found = reading.value;
  const isReady = found?.text === text && found.rrsets.length > 0;
  const problems = found?.problems ?? [];
  const count = found?.rrsets.reduce((sum, { values }) => sum + values.length, 0) ?? 0;
  const [added, setAdded] = useState(0);

  const edits = editsFor(scope, found?.rrsets ?? []);
  const effects = edits.flatMap(sideEffects).map((detail) => ({ detail }));

  const add = () => {
    const input = inputAt(idOf(scope));
    if (!isReady || input?.text !== text) return;
    if (!acceptInput(input, edits)) return;
    if (!found.rest) return onClose();
    keepPastedText(scope, found.rest);
    setAdded(added + count);
  };
  // Ctrl+Enter publishes the lines too, but only once their preview is shown without problems.
  const latestAdd = useRef(add);
  latestAdd.current = () => (problems.length ? undefined : add());
  useEffect(() => beforePublish(() => latestAdd.current()), []);

  const discard = () => {
    keepPastedText(scope, "");
    onClose();
  };
  return (
    <Dialog title={texts.paste.title} onClose={onClose} isWide>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          add();
        }}
      >
        <label>
          {texts.paste.help}
          <textarea
            rows={6}
            autofocus
            {...VERBATIM}
            placeholder={texts.paste.hint}
            value={text}
            onInput={(event) => keepPastedText(scope, event.currentTarget.value)}
          />
        </label>
        {added > 0 && <p role="status">{texts.paste.added(added)}</p>}
        <RefusedLines
          text={text}
          problems={problems}
          onChange={(changed) => keepPastedText(scope, changed)}
        />
        <Problems of={[...reading.problems, ...problems.filter(({ line }) => !line)]} />
        <Warnings of={[...withLines(found?.warnings ?? []), ...effects]} />
        <Preview zone={scope.zone} rrsets={found?.rrsets ?? []} />
        <div class="tools">
          <button type="submit" class="main" disabled={!isReady}>
            {problems.length && count ? texts.paste.submitValid(count) : texts.paste.submit}
          </button>
          <button type="button" onClick={discard}>
            {text ? texts.add.discard : t.cancel}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
