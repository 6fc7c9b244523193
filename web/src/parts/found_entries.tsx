// The devices, blocking rules and local names among the results of the search.
import { get, readsAll } from "../api";
import type { paths } from "../openapi";
import { withShownNames } from "../reading";
import { link } from "../route";
import { linkOf } from "../rules";
import { texts } from "../texts/entries";
import { readable, withScheduleZone } from "../wording";

export type Entries = paths["/v1/entries"]["get"]["responses"][200]["content"]["application/json"];

export const NO_ENTRIES: Entries = { entries: [], has_more: false };

export const searchEntries = async (search: string): Promise<Entries> =>
  readsAll() ? get<Entries>("/v1/entries", { search, limit: 30 }) : NO_ENTRIES;

/** Return the address of the list that has an entry, filtered for that entry. */
function addressOf({ kind, name, view, device }: Entries["entries"][number]): string {
  if (kind === "device") return linkOf({ device: name });
  const screen = kind === "local_name" ? link("resolver") : linkOf({ view, device });
  return `${screen}${device ? "&" : "?"}${new URLSearchParams({ [kind]: name })}`;
}

export function FoundEntries({ of: found, onOpen }: { of: Entries; onOpen: () => void }) {
  if (!found.entries.length) return null;
  return (
    <>
      <h3>{texts.found}</h3>
      {found.entries.map((entry) => {
        const clients = entry.kind !== "device" && (entry.device ?? entry.view);
        return (
          <a class="result" key={JSON.stringify(entry)} href={addressOf(entry)} onClick={onOpen}>
            <span>
              {entry.kind === "schedule"
                ? withScheduleZone(entry.name)
                : withShownNames(entry.name)}{" "}
              <span class="badge">{texts.kinds[entry.kind]}</span>{" "}
              {clients && <span class="badge own">{clients}</span>}{" "}
              <span class="dim">{readable(entry.detail)}</span>
            </span>
          </a>
        );
      })}
      {found.has_more && <p class="dim">{texts.hasMore}</p>}
    </>
  );
}
