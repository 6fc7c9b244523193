import { useEffect, useState } from "preact/hooks";
import { get, may, readsAll, type Zone, type Zones as Page, type Status } from "../api";
import { changes, isConnected } from "../live";
import { DanglingRecords } from "../parts/dangling_records";
import { DeletedZones } from "../parts/deleted_zones";
import { ImportZones } from "../parts/import_zones";
import { List, usePages } from "../parts/list";
import { Contents, useLoad, useRefresh } from "../parts/loading";
import { NewZone } from "../parts/new_zone";
import { time } from "../parts/revision";
import { SecondaryFailure } from "../parts/secondary_zone";
import { StateBadges } from "../parts/zone_states";
import { type Estimates, isPartlyReadable, trafficHint } from "../parts/zone_facts";
import { nameOf } from "../reading";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/all_zones";
import { knownViews } from "../views";
import { listZones, withoutLists } from "../zone_listing";

type Sort = "name" | "records" | "changed";

/** The first screen of somebody who may read only some zones: the list of them, or the only one. */
export function OwnZones() {
  const found = useLoad(() => get<Page>("/v1/zones", { limit: 2 }), []);
  const [first, second] = found.value?.zones ?? [];
  const only = second ? undefined : first?.name;
  useEffect(() => {
    if (only) location.replace(link("zones", only));
  }, [only]);
  return <Contents of={found}>{() => !only && <Zones />}</Contents>;
}

export function Zones() {
  const [search, setSearch] = useState("");
  const [isNew, setNew] = useState(false);
  const [isImporting, setImporting] = useState(false);
  const [isChecking, setChecking] = useState(false);
  const [isDeleted, setDeleted] = useState(false);
  // The status does not count zones that await their first transfer.
  const [listed, setListed] = useState(0);
  // Changes are missed while there is no connection.
  const version = `${changes.value[0]?.revision} ${isConnected.value}`;
  const status = useLoad(async () => (readsAll() ? get<Status>("/v1/status") : undefined), [version]).value;
  return (
    <section class="screen zones">
      <header>
        <h1>{t.zones.title}</h1>
        {status && <span class="dim">{Math.max(withoutLists(status.zones), listed).toLocaleString("en")}</span>}
        <input type="search" aria-label={t.zones.filter} placeholder={t.zones.filter} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <button class="quiet" aria-pressed={isDeleted} onClick={() => setDeleted(!isDeleted)}>
          {t.zones.deleted}
        </button>
        <button class="quiet" onClick={() => setChecking(true)}>{texts.dangling.title}</button>
        {may("create") && <button class="quiet" onClick={() => setImporting(true)}>{t.imports.open}</button>}
        {may("settings") && !knownViews.value.length && <a href={link("views")}>{t.screens.views}</a>}
        {may("create") && (
          <button class="main" onClick={() => setNew(true)}>
            {t.zones.new}
          </button>
        )}
      </header>
      {isDeleted ? <DeletedZones search={search} version={version} /> : <AllZones key={isImporting} search={search} version={version} onListed={setListed} />}
      {isImporting && <ImportZones onClose={() => setImporting(false)} />}
      {isChecking && <DanglingRecords onClose={() => setChecking(false)} />}
      {isNew && <NewZone onClose={() => setNew(false)} />}
    </section>
  );
}

function AllZones({ search, version, onListed }: { search: string; version: string; onListed: (count: number) => void }) {
  const [sort, setSort] = useState<Sort>("name");
  const [refreshes, setRefreshes] = useState(0);
  const pages = usePages(async (after) => {
    const descending = sort === "name" ? undefined : "true";
    const { zones, next } = await listZones({ search, sort, descending, after, limit: 500 });
    return { rows: zones, next: next ?? null };
  }, [search, sort], `${version} ${refreshes}`);
  const traffic = useLoad(() => get<Estimates>("/v1/statistics/zones"), []).value;
  useEffect(() => void (search || onListed(pages.rows.length)), [pages.rows]);
  // The checks of secondary zones are not among the changes that the node announces.
  useRefresh(pages.rows.some((zone) => zone.secondary), { problems: pages.problems, reload: () => setRefreshes((count) => count + 1) });
  return (
    <>
      <div class="row-head zone-row">
        <Head label={t.zones.name} is={sort === "name"} onClick={() => setSort("name")} />
        <Head label={t.zones.records} is={sort === "records"} onClick={() => setSort("records")} />
        <span>{t.zones.serial}</span>
        <span title={trafficHint(traffic?.missing_nodes.length)}>{texts.traffic.heading}</span>
        <Head label={t.zones.changed} is={sort === "changed"} onClick={() => setSort("changed")} />
      </div>
      <List pages={pages} label={t.zones.title} empty={search ? t.zones.none : `${readsAll() ? t.zones.empty : t.zones.noneOfYours} ${may("create") ? t.zones.begin : ""}`} row={(zone) => <Row key={zone.name} zone={zone} queries={traffic?.estimated_queries} />} />
    </>
  );
}

function Head(props: { label: string; is: boolean; onClick: () => void }) {
  return (
    <button class="quiet" aria-pressed={props.is} onClick={props.onClick}>
      {props.label}
    </button>
  );
}

function Row({ zone, queries }: { zone: Zone; queries: Estimates["estimated_queries"] | undefined }) {
  const isWhole = !isPartlyReadable(zone);
  return (
    <a class="row zone-row" href={link("zones", zone.name)}>
      <span class="data">
        <span title={zone.display_name && zone.name}>{nameOf(zone)}</span>
        <StateBadges zone={zone} />
        {zone.signed && <span class="badge signed">{t.zones.signed}</span>}
        {zone.private_to && <span class="badge" title={t.views.privateTo(zone.private_to.join(", "))}>{t.views.private}</span>}
        <SecondaryFailure zone={zone} />
      </span>
      <span>{isWhole && zone.records.toLocaleString("en")}</span>
      <span>{zone.records > 0 && zone.serial}</span>
      <span>{isWhole && queries && texts.traffic.about(queries[zone.name] ?? 0)}</span>
      <span class="dim">{zone.changed_at_ms ? time(zone.changed_at_ms) : ""}</span>
    </a>
  );
}
