// What can be done with the records of a row.
import { may } from "../api";
import {
  asPublished,
  type Content,
  discard,
  discardInput,
  draftAt,
  EMPTY,
  edit,
  inputAt,
  isEmpty,
  type Place,
  readContent,
  setDisabled,
  track,
  WHOLE_NAME,
} from "../drafts";
import type { Action as MenuAction } from "../parts/menu";
import { shownName } from "../reading";
import { OF_SIGNER, relative } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/records";
import { inputIdOf } from "./editor_form";
import type { Row } from "./rows";

export type Action = MenuAction & { closesEditor?: boolean };

/** The types that the signer also maintains at the apex of a signed zone. */
const OF_SIGNED_APEX = ["DNSKEY", "CDS", "CDNSKEY", "ZONEMD"];

/** What the table offers to its rows. */
export type Table = {
  zone: string;
  isSecondary: boolean;
  isSigned: boolean;
  /** Opens or closes the editor. `field` is the `data-field` of the input to start in. */
  toggle: (row: Row, field?: string) => void;
  rename: (row: Row) => void;
  /** Makes the row the current one. */
  select: (row: Row, takesFocus: boolean) => void;
  report: (error: unknown) => void;
};

/** Returns a name as the table shows it: in Unicode, and without its zone. */
export const shortName = (name: string, zone: string) => relative(shownName(name), shownName(zone));

export const titleOf = ({ name, type }: Place, zone: string) => `${shortName(name, zone)} ${type}`;

/** Returns why the records at `place` can't be changed; undefined if they can. */
export function whyReadOnly({ name, type }: Place, { zone, isSecondary, isSigned }: Table) {
  const reasons = texts.editor.readOnly;
  if (isSecondary) return reasons.secondary;
  if (OF_SIGNER.includes(type)) return reasons.signer;
  const isApex = name.toLowerCase() === zone;
  if (isSigned && isApex && OF_SIGNED_APEX.includes(type)) return reasons.signer;
  const right = isApex && (type === "SOA" || type === "NS") ? "apex" : "update";
  return may(right, zone) ? undefined : reasons.rights;
}

/** A pool would overwrite any edit of its addresses, so its rows lead to the pool. */
export const isPoolRow = ({ rrset, place }: Row) =>
  Boolean(rrset?.pool) && !place.view && !draftAt(place);

export function changeRow({ place, loaded }: Row, update: (now: Content) => Content): void {
  edit({ place, seen: asPublished(place, loaded), update });
}

/** Returns the base zone's records as a view shows them, or `EMPTY` if there are none. */
export function fromBase(base: Content, state: "base" | "hidden"): Content {
  return base.records.length ? { ...EMPTY, ttl: base.ttl, records: base.records, state } : EMPTY;
}

/** Deletes the records. In a view, the base zone's records must not take their place. */
async function remove(row: Row): Promise<void> {
  const { place } = row;
  const base = place.view ? await readContent({ ...place, view: undefined }) : EMPTY;
  discardInput(inputIdOf(place));
  changeRow(row, () => fromBase(base, "hidden"));
}

/** Returns the actions for a row, apart from opening it. */
export function actionsOf(row: Row, table: Table): Action[] {
  const { place, content } = row;
  const labels = texts.actions;
  const history: Action = {
    label: labels.history,
    href: `${link("zones", table.zone, "history")}?name=${encodeURIComponent(place.name)}`,
  };
  if (isPoolRow(row)) return [history];

  const isUnfinished = Boolean(inputAt(inputIdOf(place)));
  const isChanged = draftAt(place) || isUnfinished;
  const undoing = isChanged
    ? [{ label: labels.undo, closesEditor: true, run: () => discard(place) }]
    : [];
  const isFixed = whyReadOnly(place, table) || place.type === "SOA" || place.type === WHOLE_NAME;
  if (isFixed || isEmpty(content) || content.state === "hidden") return [history, ...undoing];
  if (content.state === "base") {
    const hide = () => {
      discardInput(inputIdOf(place));
      changeRow(row, (now) => fromBase(now, "hidden"));
    };
    return [{ label: t.views.hide, closesEditor: true, run: hide }, history, ...undoing];
  }

  const isEnabled = content.records.length > 0;
  const toggled = isEnabled ? content.records : content.disabled;
  // These would act on the old values, not on those that are being typed.
  const forFinished = [
    { label: labels.rename, closesEditor: true, run: () => table.rename(row) },
    {
      label: isEnabled ? labels.disable : labels.enable,
      run: () => changeRow(row, setDisabled(toggled, isEnabled)),
    },
  ];
  return [
    ...(isUnfinished ? [] : forFinished),
    history,
    {
      label: labels.remove,
      isDangerous: true,
      closesEditor: true,
      run: () => void track(remove(row)).catch(table.report),
    },
    ...undoing,
  ];
}

/** Draws the actions of the editor. With a `title`, screen readers say which records each one is for. */
export function Actions(props: { of: Action[]; title?: string }) {
  return (
    <>
      {props.of.map((action, index) => {
        const shared = {
          "aria-label": props.title && `${action.label} ${props.title}`,
          children: action.label,
        };
        // The index is the key so that a button keeps the focus when Disable becomes Enable.
        return "href" in action ? (
          <a key={index} href={action.href} {...shared} />
        ) : (
          <button
            key={index}
            type="button"
            class={action.isDangerous ? "quiet danger" : "quiet"}
            onClick={action.run}
            {...shared}
          />
        );
      })}
    </>
  );
}
