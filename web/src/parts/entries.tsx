// Lists of entries, such as blocked names, devices and local names: filter, pages and buttons.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { may } from "../api";
import { parameters } from "../route";
import { t } from "../texts";
import { texts } from "../texts/entries";
import { historyLink } from "./history_filter";

const PAGE_SIZE = 20;

type ListProps<T> = {
  of: T[];
  /** The address `?KIND=TEXT` fills in the filter, which is how the search leads to an entry. */
  kind: keyof typeof texts.filters;
  textOf: (entry: T) => string;
  children: (entry: T) => ComponentChildren;
};

/** A list that gets a filter and pages once it is long. */
export function EntryList<T>({ of: entries, kind, textOf, children }: ListProps<T>) {
  const linked = parameters.value[kind];
  const [filter, setFilter] = useState(linked);
  const [wantedPage, setPage] = useState(0);
  const list = useRef<HTMLUListElement>(null);
  useEffect(() => {
    setFilter(linked);
    if (linked) list.current?.scrollIntoView({ block: "center" });
  }, [linked]);
  const wanted = filter?.trim().toLowerCase() ?? "";
  const matching = entries.filter((entry) => textOf(entry).toLowerCase().includes(wanted));
  const lastPage = Math.max(Math.ceil(matching.length / PAGE_SIZE) - 1, 0);
  const page = Math.min(wantedPage, lastPage);
  const start = page * PAGE_SIZE;
  const shown = matching.slice(start, start + PAGE_SIZE);
  return (
    <>
      {(entries.length > PAGE_SIZE || filter !== undefined) && (
        <input
          type="search"
          class="entry-filter"
          aria-label={texts.filters[kind]}
          placeholder={texts.filters[kind]}
          value={filter ?? ""}
          onInput={(event) => {
            setFilter(event.currentTarget.value);
            setPage(0);
          }}
        />
      )}
      <ul class="entry-list" ref={list}>
        {shown.map(children)}
      </ul>
      {wanted && !shown.length && <p class="dim">{t.nothingFound}</p>}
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
    </>
  );
}

type ActionsProps = {
  /** Names the entry for screen readers. */
  label: string;
  /** The name under which the history has the entry. */
  historyName: string;
  onEdit: () => void;
  onRemove: () => void;
};

/** The buttons that edit and remove an entry, and the link to its history. */
export function EntryActions({ label, historyName, onEdit, onRemove }: ActionsProps) {
  return (
    <div class="entry-actions">
      {may("settings") && (
        <button type="button" class="quiet" aria-label={`${t.edit} ${label}`} onClick={onEdit}>
          {t.edit}
        </button>
      )}
      <HistoryLink name={historyName} label={label} />
      {may("settings") && (
        <button type="button" class="quiet" aria-label={`${t.remove} ${label}`} onClick={onRemove}>
          ✕
        </button>
      )}
    </div>
  );
}

export function HistoryLink({ name, label = name }: { name: string; label?: string }) {
  return (
    <a href={historyLink(undefined, name)} aria-label={texts.historyOf(label)}>
      {texts.history}
    </a>
  );
}
