// A list of entries, such as block lists, routes or local names: a heading with an Add button, a
// table with a menu for each row, and a filter and pages once the table is long.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { may, type Problem } from "../api";
import { withShownNames } from "../reading";
import { parameters } from "../route";
import { t } from "../texts";
import { texts } from "../texts/entries";
import { historyLink } from "./history_filter";
import { Empty, Problems, useAction } from "./loading";
import { type Action, RowMenu } from "./menu";

const PAGE_SIZE = 20;

export type Column<T> = {
  head: string;
  cell: (entry: T) => ComponentChildren;
  /** Phones show no heads. They repeat the head in the cells of the kinds `labelled` and `number`. */
  kind?: "labelled" | "number";
};

type Props<T> = {
  title: string;
  help?: ComponentChildren;
  /** Undefined while the entries are loading. */
  of: T[] | undefined;
  problems?: Problem[];
  empty?: string;
  columns: (Column<T> | false)[];
  /** Names a row for screen readers. */
  labelOf: (entry: T) => string;
  /** Tells rows apart, and is searched by the filter. Both default to the label. */
  keyOf?: (entry: T) => string;
  textOf?: (entry: T) => string;
  /** The address `?PARAMETER=TEXT` fills in the filter, which is how the search leads to an entry. */
  linkedBy?: string[];
  /** The row's menu. *edit* opens the dialog. The list shows the problems of an action that fails. */
  actionsOf?: (entry: T, edit: Action) => (Action | false | undefined)[];
  /** The label of the Add button, which opens the dialog without an entry. */
  add?: string | undefined;
  /** The right that adding needs, if it is not `settings`. */
  right?: Parameters<typeof may>[0];
  dialog?: (entry: T | undefined, onClose: () => void) => ComponentChildren;
  /** More buttons beside the heading. */
  tools?: ComponentChildren;
  class?: string;
};

export function EntryList<T>(props: Props<T>) {
  const { of: entries, title, labelOf, keyOf = labelOf, textOf = labelOf } = props;
  const linked = props.linkedBy?.map((name) => parameters.value[name]).find(Boolean);
  const [filter, setFilter] = useState(linked);
  const [wantedPage, setPage] = useState(0);
  const [opened, setOpened] = useState<{ entry?: T }>();
  const { problems, run } = useAction();
  const section = useRef<HTMLElement>(null);
  useEffect(() => {
    setFilter(linked);
    if (linked) section.current?.scrollIntoView({ block: "center" });
  }, [linked, !entries]);
  const wanted = filter?.trim().toLowerCase() ?? "";
  const isIn = (text: string) =>
    (/[^ -~]/.test(wanted) ? withShownNames(text) : text).toLowerCase().includes(wanted);
  const matching = entries?.filter((entry) => isIn(textOf(entry))) ?? [];
  const lastPage = Math.max(Math.ceil(matching.length / PAGE_SIZE) - 1, 0);
  const page = Math.min(wantedPage, lastPage);
  const start = page * PAGE_SIZE;
  const shown = matching.slice(start, start + PAGE_SIZE);
  const columns = props.columns.filter((column) => column !== false);
  const menuOf = (entry: T): Action[] =>
    (props.actionsOf?.(entry, { label: t.edit, run: () => setOpened({ entry }) }) ?? [])
      .filter((action) => typeof action === "object")
      .map((action) =>
        "run" in action ? { ...action, run: () => run(async () => action.run()) } : action,
      );
  return (
    <section class={`entry-section ${props.class ?? ""}`} aria-label={title} ref={section}>
      <header>
        <h2>{title}</h2>
        <div>
          {props.tools}
          {props.add && may(props.right ?? "settings") && (
            <button type="button" class="add-entry" onClick={() => setOpened({})}>
              {props.add}
            </button>
          )}
        </div>
      </header>
      {props.help && <p class="dim">{props.help}</p>}
      <Problems of={[...(props.problems ?? []), ...problems]} />
      {((entries?.length ?? 0) > PAGE_SIZE || filter !== undefined) && (
        <input
          type="search"
          aria-label={texts.filterOf(title)}
          placeholder={texts.filter}
          value={filter ?? ""}
          onInput={(event) => {
            setFilter(event.currentTarget.value);
            setPage(0);
          }}
        />
      )}
      {shown.length > 0 && (
        <table class="entry-table">
          <thead>
            <tr>
              {columns.map(({ head, kind }) => (
                <th key={head} class={kind}>
                  {head}
                </th>
              ))}
              {props.actionsOf && (
                <th>
                  <span class="only-read">{t.actions}</span>
                </th>
              )}
            </tr>
          </thead>
          <tbody>
            {shown.map((entry) => (
              <tr key={keyOf(entry)}>
                {columns.map(({ head, cell, kind }) => (
                  <td key={head} class={kind} data-label={kind && head}>
                    {cell(entry)}
                  </td>
                ))}
                {props.actionsOf && (
                  <td class="menu">
                    <RowMenu of={menuOf(entry)} label={labelOf(entry)} />
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {!entries && !props.problems?.length && <p class="dim">{t.loading}</p>}
      {entries && !shown.length && props.empty && (
        <Empty>{wanted ? t.nothingFound : props.empty}</Empty>
      )}
      {lastPage > 0 && (
        <p class="entry-pages">
          <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>
            {texts.previous}
          </button>
          <span aria-live="polite">
            {texts.range(start + 1, start + shown.length, matching.length)}
          </span>
          <button type="button" disabled={page === lastPage} onClick={() => setPage(page + 1)}>
            {texts.next}
          </button>
        </p>
      )}
      {opened && props.dialog?.(opened.entry, () => setOpened(undefined))}
    </section>
  );
}

/** Return the usual menu: Edit, History (if the history has the entry under a name) and Remove. */
export function usualActions(edit: Action, remove: () => unknown, historyName?: string): Action[] {
  const history = historyName
    ? [{ label: texts.history, href: historyLink(undefined, historyName) }]
    : [];
  if (!may("settings")) return history;
  return [edit, ...history, { label: t.remove, isDangerous: true, run: remove }];
}
