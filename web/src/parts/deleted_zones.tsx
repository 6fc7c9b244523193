// Zones that were deleted, and can be brought back as they were.
import { ask, get, may, type DeletedZones as Page } from "../api";
import { shownName } from "../reading";
import { open } from "../route";
import { t } from "../texts";
import { List, usePages } from "./list";
import { Problems, useAction } from "./loading";
import { time } from "./revision";

export function DeletedZones({ search, version }: { search: string; version: string }) {
  const pages = usePages(async (after) => {
    const { zones, next } = await get<Page>("/v1/deleted-zones", { search, after, lists: "false", limit: 500 });
    return { rows: zones, next: next ?? null };
  }, [search], version);
  const { problems, isBusy, run } = useAction();
  const restore = (name: string) =>
    run(async () => {
      await ask("POST", `/v1/zones/${encodeURIComponent(name)}/restore?wait=all`);
      open("zones", name);
    });
  return (
    <>
      <Problems of={problems} />
      <div class="row-head deleted-row">
        <span>{t.zones.name}</span>
        <span>{t.zones.records}</span>
        <span>{t.zones.deletedAt}</span>
      </div>
      <List
        pages={pages}
        label={t.zones.deleted}
        empty={search ? t.zones.none : t.zones.noDeleted}
        row={({ name, records, deleted_at_ms }) => (
          <div class="row deleted-row" key={name}>
            <span title={name}>{shownName(name)}</span>
            <span>{records.toLocaleString("en")}</span>
            <span class="dim">{deleted_at_ms ? time(deleted_at_ms) : ""}</span>
            {may("create", name) && (
              <button class="quiet" disabled={isBusy} aria-label={`${t.zones.restore} ${shownName(name)}`} onClick={() => restore(name)}>
                {t.zones.restore}
              </button>
            )}
          </div>
        )}
      />
    </>
  );
}
