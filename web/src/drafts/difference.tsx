// Shows one draft in the tray: what it changes, or its conflict with somebody else's change.
import { shownName, shownValue } from "../reading";
import { texts } from "../texts/drafts";
import { fieldsOf } from "../texts/fields";
import { soaFieldsOf } from "./conflicts";
import { type Content, isEmpty, type Place, POOL, served, WHOLE_NAME } from "./content";
import { type Choice, type Draft, keepingBoth, partnersOf } from "./machine";
import { discard, dispatch, state } from "./store";

/** Return the heading for a record set. It names the zone if both parent and child could have it. */
export function titleOf({ zone, view, name, type }: Place): string {
  const holder = type === "NS" && zone && zone !== name ? shownName(zone) : "";
  return texts.place(shownName(name), type, holder, view);
}

/** A record. Two that look alike in `text` still differ in `key`. */
type Line = { key: string; text: string };

/** Return one line for each record, served or disabled. */
function linesOf(type: string, content: Content): Line[] {
  const line = (data: string, suffix = "") => ({
    key: data + suffix,
    text: (type === POOL ? data : shownValue(type, data).display) + suffix,
  });
  return [
    ...served(content).map((data) => line(data)),
    ...content.disabled.map((data) => line(data, ` (${texts.disabled})`)),
  ];
}

/** Return one labelled line for each field of an SOA record. */
function soaLinesOf(content: Content): Line[] {
  const fields = fieldsOf("SOA");
  return soaFieldsOf(content).map((value, n) => {
    const text = `${fields[n]?.label}: ${value}`;
    return { key: text, text };
  });
}

function linesNotIn(lines: Line[], others: Line[]): Line[] {
  const keys = new Set(others.map(({ key }) => key));
  return lines.filter(({ key }) => !keys.has(key));
}

const ttlOf = ({ ttl }: Content) => ttl ?? texts.defaultTtl;

function stateInView({ place, after }: Draft): string {
  if (!isEmpty(after)) return texts.becomes[after.state ?? "own"];
  return place.type === WHOLE_NAME ? texts.becomes.whole : texts.becomes.base;
}

export function Difference({ draft }: { draft: Draft }) {
  const { place, before, after } = draft;
  const [oldLines, newLines] = [linesOf(place.type, before), linesOf(place.type, after)];
  const undo = draft.rename ? texts.undoRename : texts.undo;
  return (
    <div class="change">
      <b>{titleOf(place)}</b> {place.view && <span class="badge">{stateInView(draft)}</span>}
      {draft.rename && <span class="badge">{texts.renamed}</span>}
      <button
        type="button"
        class="quiet"
        aria-label={`${undo}: ${titleOf(place)}`}
        onClick={() => discard(place)}
      >
        {undo}
      </button>
      {oldLines.length > 0 && newLines.length > 0 && before.ttl !== after.ttl && (
        <code>
          TTL <del>{ttlOf(before)}</del> <ins>{ttlOf(after)}</ins>
        </code>
      )}
      {linesNotIn(oldLines, newLines).map(({ key, text }) => (
        <code key={key}>
          <del>{text}</del>
        </code>
      ))}
      {linesNotIn(newLines, oldLines).map(({ key, text }) => (
        <code key={key}>
          <ins>{text}</ins>
        </code>
      ))}
      {!isEmpty(after) && before.comment !== after.comment && (
        <code>
          {texts.comment}: {before.comment && <del>{before.comment}</del>}{" "}
          {after.comment && <ins>{after.comment}</ins>}
        </code>
      )}
    </div>
  );
}

export function Conflict({ draft }: { draft: Draft }) {
  const { place, before, after, theirs = before } = draft;
  const mayKeepBoth = keepingBoth(state.value, draft).length > 0;
  const targets = partnersOf(state.value, draft).filter((each) => !isEmpty(each.after));
  const moved = isEmpty(after) ? targets[0] : undefined;
  const newNames = targets.map((each) => shownName(each.place.name)).join(", ");
  const button = (choice: Choice) => (
    <button type="button" onClick={() => dispatch({ is: "resolved", place, choice })}>
      {texts.keep[choice]}
    </button>
  );
  return (
    <section class="conflict" aria-label={titleOf(place)}>
      <b>{titleOf(place)}</b> {draft.rename && <span class="badge">{texts.renamed}</span>}
      <div class="sides">
        <Side label={texts.was} type={place.type} content={before} base={before} />
        <Side label={texts.theirs} type={place.type} content={theirs} base={before} />
        <Side
          label={texts.yours}
          type={place.type}
          content={moved?.after ?? after}
          base={before}
          remark={moved && texts.renamedTo(newNames)}
        />
      </div>
      <div class="tools">
        {mayKeepBoth && button("both")}
        {button("theirs")}
        {button("mine")}
      </div>
    </section>
  );
}

type SideProps = {
  label: string;
  type: string;
  content: Content;
  base: Content;
  remark?: string | undefined;
};

/** One version of a record set. What differs from `base` is highlighted. */
function Side({ label, type, content, base, remark }: SideProps) {
  const describe = (version: Content): Line[] => {
    const records = type === "SOA" ? soaLinesOf(version) : linesOf(type, version);
    const comment = version.comment ? [`${texts.comment}: ${version.comment}`] : [];
    const rest = records.length ? [`TTL ${ttlOf(version)}`, ...comment] : [texts.none];
    return [...records, ...rest.map((text) => ({ key: text, text }))];
  };
  const unchanged = new Set(describe(base).map(({ key }) => key));
  return (
    <dl>
      <dt>{label}</dt>
      {remark && (
        <dd>
          <mark>{remark}</mark>
        </dd>
      )}
      {describe(content).map(({ key, text }) => (
        <dd key={key}>
          <code>{unchanged.has(key) ? text : <mark>{text}</mark>}</code>
        </dd>
      ))}
    </dl>
  );
}
