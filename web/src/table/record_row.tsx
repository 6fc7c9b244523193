// One row of the record table: the records of one type at one name.
// biome-ignore-all lint/a11y/useSemanticElements: rows of a <table> can't be positioned freely.
// biome-ignore-all lint/a11y/useFocusableInteractive: the focus goes to rows, not to cells.
import { type Content, draftAt, inputAt, isEmpty, POOL } from "../drafts";
import { RowMenu } from "../parts/menu";
import { nameOf, shownValue, type Value, valuesOf } from "../reading";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/records";
import { type Action, actionsOf, isPoolRow, shortName, type Table, whyReadOnly } from "./actions";
import { inputIdOf } from "./editor_form";
import type { Row } from "./rows";

const LINE_PX = 22;
const PADDING_PX = 15;
const LINES_MAX = 4;

/** Returns the pending new addresses of the members of a row's pool, by their old ones. */
function newAddresses({ place, rrset }: Row): Map<string, string> {
  const draft = rrset?.pool ? draftAt({ name: place.name, type: POOL }) : undefined;
  const found = new Map<string, string>();
  for (const [n, old] of draft?.before.records.entries() ?? []) {
    const address = draft?.after.records[n] ?? old;
    if (address !== old && old.includes(":") === (place.type === "AAAA")) found.set(old, address);
  }
  return found;
}

/** A row that is about to be deleted still shows what it had. */
function drawnContent(row: Row): Content {
  const { place, content } = row;
  if (isEmpty(content)) return draftAt(place)?.before ?? content;
  const replaced = newAddresses(row);
  if (!replaced.size) return content;
  const records = new Set(content.records.map((old) => replaced.get(old) ?? old));
  return { ...content, records: [...records] };
}

/** Returns the height of a row. On narrow screens, the name has a line of its own. */
export function rowHeightPx(row: Row, isNarrow: boolean): number {
  const { records, disabled } = drawnContent(row);
  const lines = Math.min(LINES_MAX, Math.max(1, records.length + disabled.length));
  return PADDING_PX + LINE_PX * (isNarrow ? lines + 1 : lines);
}

/** Returns a function that gives the node's description of each record of a row. */
export function describer({ place, rrset }: Row): (data: string) => Value {
  const listed = new Map((rrset ? valuesOf(rrset) : []).map((value) => [value.data, value]));
  return (data) => listed.get(data) ?? shownValue(place.type, data);
}

function Badges({ row }: { row: Row }) {
  const { place, rrset } = row;
  const { comment, state = "own" } = drawnContent(row);
  const views = rrset?.views?.join(", ");
  const replacements = [...newAddresses(row)].map((pair) => pair.join(" → ")).join(", ");
  return (
    <>
      {comment && (
        <span class="comment" data-field="comment" title={comment}>
          {comment}
        </span>
      )}
      {inputAt(inputIdOf(place)) && <span class="badge warning">{texts.badges.unfinished}</span>}
      {place.view && <span class={`badge ${state}`}>{t.views.states[state]}</span>}
      {rrset?.pool && <span class="badge own">{t.pools.mark}</span>}
      {replacements && (
        <span class="badge warning" title={replacements}>
          {texts.badges.replacement}
        </span>
      )}
      {views && (
        <span class="badge" title={t.views.differ(views)}>
          {texts.badges.differs(views)}
        </span>
      )}
    </>
  );
}

function Values({ row }: { row: Row }) {
  const { records, disabled, state } = drawnContent(row);
  const all = [...records, ...disabled];
  const listed = all.length > LINES_MAX ? all.slice(0, LINES_MAX - 1) : all;
  const isGone = state === "hidden" || isEmpty(row.content);
  const describe = describer(row);
  const displayed = listed.length ? listed.map((data) => describe(data).display) : [""];
  return (
    <div role="gridcell" class="values">
      {displayed.map((display, index) => {
        const isDisabled = disabled.length > 0 && index >= records.length;
        return (
          <div key={display} class="line" data-field={index}>
            <code class={isGone || isDisabled ? "off" : ""} title={display}>
              {display}
            </code>
            {isDisabled && <span class="badge">{texts.badges.disabled}</span>}
            {index === 0 && <Badges row={row} />}
          </div>
        );
      })}
      {listed.length < all.length && (
        <div class="line dim" data-field={listed.length}>
          {texts.moreValues(all.length - listed.length)}
        </div>
      )}
    </div>
  );
}

function changeClass(row: Row): string {
  const draft = draftAt(row.place);
  if (!draft) return newAddresses(row).size ? "changed" : "";
  if (isEmpty(draft.after)) return "removed";
  return isEmpty(draft.before) ? "added" : "changed";
}

type Props = { row: Row; table: Table; position: number; isCurrent: boolean; isOpen: boolean };

export function RecordRow({ row, table, position, isCurrent, isOpen }: Props) {
  const { place, rrset } = row;
  const content = drawnContent(row);
  const name = shortName(place.name, table.zone);
  const labels = texts.actions;
  const opening: Action = isPoolRow(row)
    ? { label: labels.editPool, href: link("pools", place.name) }
    : {
        label: whyReadOnly(place, table) ? labels.show : labels.edit,
        run: () => table.toggle(row),
      };
  const open = (field?: string) =>
    "href" in opening ? location.assign(opening.href) : table.toggle(row, field);
  const tabIndex = isCurrent ? 0 : -1;
  const actions = actionsOf(row, table).map((action): Action => {
    if ("href" in action || !action.closesEditor || !isOpen) return action;
    const run = () => {
      action.run();
      table.toggle(row);
    };
    return { ...action, run };
  });

  const onClick = (event: MouseEvent) => {
    if ((event.target as HTMLElement).closest(".row-menu")) return;
    // Dragging over a value selects it for copying.
    const selection = getSelection();
    const isSelecting =
      selection?.type === "Range" && selection.containsNode(event.target as Node, true);
    const part = (event.target as HTMLElement).closest<HTMLElement>("[data-field]");
    if (!isSelecting) open(part?.dataset.field);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const isOpening = (event.key === "Enter" || event.key === " ") && !event.ctrlKey;
    if (!isOpening || event.target !== event.currentTarget) return;
    event.preventDefault();
    open();
  };
  return (
    <div
      role="row"
      class={`record-row ${changeClass(row)} ${isOpen ? "open" : ""}`}
      aria-rowindex={position}
      tabIndex={tabIndex}
      data-skip-target={isCurrent ? "" : undefined}
      onClick={onClick}
      onKeyDown={onKeyDown}
    >
      <span role="gridcell" class="name" title={rrset ? nameOf(rrset) : place.name}>
        {name}
      </span>
      <span role="gridcell" class="type">
        {place.type}
      </span>
      <Values row={row} />
      <span role="gridcell" class="ttl" data-field="ttl">
        {content.records.length + content.disabled.length > 0 && (content.ttl ?? texts.defaultTtl)}
      </span>
      <div role="gridcell" class="actions">
        <RowMenu
          of={isOpen ? actions : [opening, ...actions]}
          label={`${name} ${place.type}`}
          tabIndex={tabIndex}
        />
      </div>
    </div>
  );
}
