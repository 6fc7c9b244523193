// The Records tab of a zone: the filter, the add row, and one row for each name and type.
import { signal } from "@preact/signals";
import { useCallback, useEffect, useMemo, useState } from "preact/hooks";
import { may, type Problem } from "../api";
import { inputAt, keyOf, WHOLE_NAME } from "../drafts";
import { Empty, Problems, problemsOf } from "../parts/loading";
import { VERBATIM } from "../parts/verbatim";
import { shownName } from "../reading";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/records";
import type { Table } from "./actions";
import { AddRow } from "./add_row";
import { Editor } from "./editor";
import { inputIdOf } from "./editor_form";
import { type Cursor, Grid } from "./grid";
import { keepPastedText, PasteDialog, pastedText } from "./paste_dialog";
import { RecordRow, rowHeightPx } from "./record_row";
import { RenameDialog } from "./rename_dialog";
import { type Row, type Scope, useLoadedRows, useMergedRows } from "./rows";

const narrowScreen = matchMedia("(width < 640px)");
const isNarrow = signal(narrowScreen.matches);
narrowScreen.addEventListener("change", ({ matches }) => {
  isNarrow.value = matches;
});

type Props = Scope & {
  /** Changes whenever the zone does. */
  version: string;
  /** The first text in the filter: a name, if the user comes from the search or the tray. */
  filter: string;
  isSigned: boolean;
  isSecondary: boolean;
};

function Checkbox(props: { label: string; value: boolean; onChange: (value: boolean) => void }) {
  return (
    <label>
      <input type="checkbox" checked={props.value} onChange={() => props.onChange(!props.value)} />
      {props.label}
    </label>
  );
}

export function RecordTable({ zone, view, version, filter, isSigned, isSecondary }: Props) {
  const scope = useMemo(() => ({ zone, view }), [zone, view]);
  const [typedFilter, setTypedFilter] = useState<string>();
  const search = typedFilter ?? filter;
  const [showsSignatures, setShowsSignatures] = useState(false);
  const [isDifferencesOnly, setDifferencesOnly] = useState(false);
  const [range, setRange] = useState<[number, number]>([0, 0]);
  const [cursor, setCursor] = useState<Cursor>();
  const [opened, setOpened] = useState<Row>();
  const [clickedField, setClickedField] = useState<string>();
  const [renamed, setRenamed] = useState<Row>();
  const [isPasting, setPasting] = useState(() => Boolean(pastedText(scope)));
  const [problems, setProblems] = useState<Problem[]>([]);

  const hidesSignatures = isSigned && !showsSignatures;
  const list = useLoadedRows(scope, { search, isDifferencesOnly, hidesSignatures }, version, range);
  const rows = useMergedRows(scope, list.rows, search, opened);
  const isLoaded = list.loadedQuery !== undefined;
  const openRow = useMemo(() => opened && rows.find(({ key }) => key === opened.key), [rows]);
  const isNameHidden = useMemo(() => {
    const hiding = opened && view && keyOf({ ...opened.place, type: WHOLE_NAME });
    return Boolean(hiding) && list.rows.some(({ key }) => key === hiding);
  }, [list.rows, opened]);

  const table: Table = {
    zone,
    isSecondary,
    isSigned,
    toggle: (row, field) => {
      const isClosing = row.key === opened?.key;
      setClickedField(field);
      setOpened(isClosing ? undefined : row);
      setCursor({ key: row.key, takesFocus: isClosing });
    },
    rename: setRenamed,
    select: ({ key }, takesFocus) => setCursor({ key, takesFocus }),
    report: (error) => setProblems(problemsOf(error)),
  };
  const changeFilter = (text: string) => {
    // The name leaves the address too, or a reload would bring it back.
    if (filter && typedFilter === undefined) {
      history.replaceState(null, "", link("zones", zone, ...(view ? ["view", view] : ["records"])));
    }
    setTypedFilter(text);
    setOpened(undefined);
  };
  const closeEditor = () => {
    if (!opened) return;
    const hasFocus = document.activeElement?.matches("body, .editor *");
    setOpened(undefined);
    if (hasFocus) table.select(opened, true);
  };

  // The user continues in an unfinished editor, or at the name that the address asks for.
  useEffect(() => {
    if (!isLoaded || document.activeElement?.matches("input, textarea, select")) return;
    const unfinished = rows.find(({ place }) => inputAt(inputIdOf(place)));
    const named = filter && (rows.find(({ place }) => place.name === filter) ?? rows[0]);
    if (unfinished) table.toggle(unfinished);
    else if (named) table.select(named, true);
  }, [isLoaded]);

  const heightOf = useCallback((row: Row) => rowHeightPx(row, isNarrow.value), [isNarrow.value]);
  const mayAdd = may("update", zone) && !isSecondary;
  const headings = Object.values(texts.columns);
  const pasteLines = (text: string) => {
    keepPastedText(scope, [pastedText(scope), text].filter(Boolean).join("\n"));
    setPasting(true);
  };
  return (
    <>
      <div class="tools record-tools">
        <input
          {...VERBATIM}
          type="search"
          aria-label={texts.filter}
          placeholder={texts.filter}
          value={typedFilter ?? shownName(filter)}
          onInput={(event) => changeFilter(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key !== "ArrowDown" || !rows[0]) return;
            event.preventDefault();
            table.select(rows[0], true);
          }}
        />
        {view && (
          <Checkbox
            label={t.views.differences}
            value={isDifferencesOnly}
            onChange={setDifferencesOnly}
          />
        )}
        {isSigned && (
          <Checkbox
            label={texts.showSignatures}
            value={showsSignatures}
            onChange={setShowsSignatures}
          />
        )}
        {mayAdd && (
          <button type="button" class="paste-lines" onClick={() => setPasting(true)}>
            {texts.paste.title}
          </button>
        )}
        {isSecondary && <span class="dim">{texts.editor.readOnly.secondary}</span>}
      </div>
      <div class="records">
        <div class="headings" aria-hidden="true">
          {headings.slice(0, -1).map((heading) => (
            <span key={heading}>{heading}</span>
          ))}
        </div>
        {mayAdd && (
          <AddRow
            scope={scope}
            version={version}
            onAdded={(key) => setCursor({ key, takesFocus: false })}
            onPasteLines={pasteLines}
          />
        )}
        <Problems of={[...list.problems, ...problems]} />
        {rows.length > 0 ? (
          <Grid
            label={texts.table}
            headings={headings}
            rows={rows}
            hasMore={list.hasMore}
            resetKey={list.loadedQuery}
            heightOf={heightOf}
            drawRow={(row, position, isCurrent) => (
              <RecordRow {...{ row, table, position, isCurrent }} isOpen={row === openRow} />
            )}
            panel={
              openRow && {
                key: openRow.key,
                contents: (
                  <Editor
                    row={openRow}
                    table={table}
                    field={clickedField}
                    isNameHidden={isNameHidden}
                    onClose={closeEditor}
                  />
                ),
              }
            }
            cursor={cursor}
            onCursor={setCursor}
            onRange={setRange}
          />
        ) : (
          !list.problems.length &&
          (isLoaded ? <Empty>{texts.noMatch}</Empty> : <p class="dim">{t.loading}</p>)
        )}
      </div>
      {isPasting && <PasteDialog scope={scope} onClose={() => setPasting(false)} />}
      {renamed && (
        <RenameDialog
          row={renamed}
          zone={zone}
          onClose={(key) => {
            // The filter could hide the new name, and the records would look deleted.
            if (search && key !== renamed.key) changeFilter("");
            setRenamed(undefined);
            setCursor({ key, takesFocus: true });
          }}
        />
      )}
    </>
  );
}
