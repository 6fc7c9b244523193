// The input for a setting, as the node describes it.  While people type, lists keep their empty
// lines and numbers are text; `valueOf` makes the value of that.
import { ApiError, type SettingForm } from "../api";
import { t } from "../texts";
import { readNumber } from "../typed";

type Entry = Record<string, unknown>;
type Props = { form: SettingForm; draft: unknown; label: string; onInput: (draft: unknown) => void };

const linesOf = (draft: unknown): string[] => [draft ?? []].flat().map(String);
const filled = (draft: unknown) => linesOf(draft).map((line) => line.trim()).filter(Boolean);

/** Lists by name are edited like entries with these parts. */
function partsOf(form: SettingForm): SettingForm[] {
  if (form.kind === "entries") return form.parts;
  const part = { ...form, description: "", default: null };
  return [{ ...part, name: "name", title: t.settings.name, kind: "text" }, { ...part, name: "items", title: t.settings.items, kind: "list" }];
}

const entriesOf = (draft: unknown): Entry[] => (Array.isArray(draft) ? draft : Object.entries(draft ?? {}).map(([name, items]) => ({ name, items })));

/** Return the value that *draft* stands for.  The node refuses what is wrong, and says why. */
export function valueOf(form: SettingForm, draft: unknown): unknown {
  const { kind, name } = form;
  if (kind === "list") return filled(draft);
  if (kind === "numbers") return filled(draft).map((line) => readNumber(line, ""));
  if (kind === "lists") {
    const pairs = entriesOf(draft).map((entry) => [String(entry["name"] ?? "").trim(), filled(entry["items"])]);
    const names = pairs.map(([key]) => key);
    if (names.includes("") || new Set(names).size < names.length) throw new ApiError(0, [{ detail: t.settings.ownNames }]);
    return Object.fromEntries(pairs);
  }
  if (kind === "entries") return entriesOf(draft).map((entry) => entryOf(form, entry));
  if (typeof draft !== "string") return draft;
  if (!draft && form.default === null) return null;
  return kind === "number" ? readNumber(draft, name) : kind === "json" ? JSON.parse(draft) : kind === "password" ? draft : draft.trim();
}

/** Parts that are left empty get their defaults; a password that is left empty stays. */
function entryOf(form: SettingForm, entry: Entry): Entry {
  const given = form.parts.filter(({ name }) => ![undefined, '""', '[""]'].includes(JSON.stringify(entry[name] ?? undefined)));
  return Object.fromEntries(given.map((part) => [part.name, valueOf(part, entry[part.name])]));
}

export function Field(props: Props) {
  const { form, draft, label, onInput } = props;
  const { kind } = form;
  const hint = form.default === null ? t.settings.notSet : linesOf(form.default).join("\n");
  if (kind === "entries" || kind === "lists") return <Entries {...props} />;
  if (kind === "switch") return <input type="checkbox" role="switch" aria-label={label} checked={Boolean(draft ?? form.default)} onChange={(event) => onInput(event.currentTarget.checked)} />;
  if (kind === "choice") {
    return (
      <select aria-label={label} value={String(draft ?? form.default ?? "")} onChange={(event) => onInput(event.currentTarget.value)}>
        {form.choices.map((each) => <option key={each}>{each}</option>)}
      </select>
    );
  }
  if (kind === "list" || kind === "numbers") {
    const lines = linesOf(draft);
    const empty = draft === undefined ? hint : draft === null ? t.settings.notSet : "";
    return <textarea aria-label={label} rows={Math.min(12, lines.length + 1)} spellcheck={false} placeholder={empty || t.settings.perLine} value={lines.join("\n")} onInput={(event) => onInput(event.currentTarget.value.split("\n"))} />;
  }
  const text = kind === "json" && typeof draft !== "string" ? JSON.stringify(draft) : String(draft ?? "");
  const secret = kind === "password" ? { type: "password", autocomplete: "new-password", placeholder: t.settings.keptPassword } : {};
  return (
    <span class="with-unit">
      <input aria-label={label} value={text} placeholder={hint} autocapitalize="none" spellcheck={false} {...(secret as object)} onInput={(event) => onInput(event.currentTarget.value)} />
      {form.unit && <span class="dim">{form.unit}</span>}
    </span>
  );
}

function Entries({ form, draft, label, onInput }: Props) {
  const entries = entriesOf(draft);
  return (
    <>
      {entries.map((entry, n) => (
        <div class="entry" role="group" aria-label={`${label} ${n + 1}`} key={n}>
          {partsOf(form).map((part) => (
            <label key={part.name} title={part.description}>
              {part.title}
              <Field form={part} label={part.title} draft={entry[part.name]} onInput={(value) => onInput(entries.map((each) => (each === entry ? { ...entry, [part.name]: value } : each)))} />
            </label>
          ))}
          <button type="button" class="quiet" onClick={() => onInput(entries.filter((each) => each !== entry))}>{t.remove}</button>
        </div>
      ))}
      <button type="button" aria-label={`${t.settings.add}: ${label}`} onClick={() => onInput([...entries, {}])}>{t.settings.add}</button>
    </>
  );
}

/** Return a value as people read it: a line for each item, or for each entry. */
export function linesFor(value: unknown): string[] {
  const word = (part: unknown): string =>
    Array.isArray(part) ? part.map(word).join(", ")
    : part && typeof part === "object" ? Object.entries(part).map(([key, each]) => `${key}: ${word(each)}`).join(" · ")
    : part === null ? t.settings.notSet
    : typeof part === "boolean" ? (part ? t.settings.on : t.settings.off)
    : String(part);
  const lines = (Array.isArray(value) ? value : [value]).map(word).filter(Boolean);
  return lines.length ? lines : [t.settings.none];
}
