// One zone: its records, the same as text, its history, its settings.
import { ask, download, get, may, type Changed, type Zone } from "../api";
import { ZoneText } from "../drafts/zone_text";
import { changes } from "../live";
import { ZoneDelegation } from "../parts/delegation";
import { Contents, Problems, useAction, useLoad, useRefresh } from "../parts/loading";
import { PastForm, PastZone } from "../parts/past_zone";
import { Conversion, maySetPrimaries } from "../parts/primaries";
import { ReverseRecords } from "../parts/reverse_records";
import { Changes } from "../parts/revision";
import { isConfirmed } from "../parts/question";
import { SecondaryState } from "../parts/secondary_zone";
import { RecordTable } from "../table/record_table";
import { SignButton, ZoneSigning } from "../parts/signing";
import { ZoneCheck } from "../parts/zone_check";
import { isPartlyReadable, trafficHint, type ZoneDetails } from "../parts/zone_facts";
import { StateBadges, ZoneStates } from "../parts/zone_states";
import { describe } from "../preview";
import { nameOf } from "../reading";
import { link, open, route } from "../route";
import { t } from "../texts";
import { texts as allZones } from "../texts/all_zones";
import { texts } from "../texts/secondary_zone";
import { knownViews } from "../views";

const TABS = ["records", "text", "history", "dnssec", "check", "settings"] as const;

/** Return the tabs that *zone* has. Before its first transfer, a secondary zone has no records. */
function tabsOf(zone: Zone): (typeof TABS)[number][] {
  const { secondary, records } = zone;
  if (isPartlyReadable(zone)) return ["records", "history"];
  if (!secondary) return [...TABS];
  return records ? TABS.filter((tab) => tab !== "text") : ["records", "history", "settings"];
}

export function ZoneScreen({ name }: { name: string }) {
  // The records of a view are at #/zones/ZONE/view/VIEW/FILTER.
  const [, , part = "records", ...rest] = route.value;
  const view = part === "view" ? rest.shift() : undefined;
  const [wanted, filter = ""] = [part === "view" ? "records" : part, ...rest];
  const zone = useLoad(() => get<ZoneDetails>(`/v1/zones/${encodeURIComponent(name)}`), [name, changes.value[0]?.revision], "changes");
  useRefresh(Boolean(zone.value?.secondary), zone);
  const tabs = zone.value ? tabsOf(zone.value) : [];
  const hasRecords = zone.value && (zone.value.records > 0 || isPartlyReadable(zone.value));
  const tab = tabs.find((each) => each === wanted) ?? "records";
  return (
    <Contents of={zone}>
      {(found) => (
        <section class="screen">
          <header>
            <h1 title={found.name}>{nameOf(found)}</h1>
            {found.records > 0 && (
              <span class="dim">
                {found.signed ? t.zone.withSignatures(found.records) : t.count(found.records, "record")} · {t.zones.serial} {found.serial}
              </span>
            )}
            {isPartlyReadable(found) && <span class="dim">{allZones.partlyReadable}</span>}
            {found.estimated_queries !== undefined && <span class="dim" title={trafficHint(found.traffic_is_partial)}>{allZones.traffic.ofZone(found.estimated_queries)}</span>}
            <StateBadges zone={found} />
            {found.signed && <span class="badge signed">{t.zones.signed}</span>}
            {tab === "records" && !view && !found.signed && tabs.includes("dnssec") && may("apex", found.name) && <SignButton key={found.name} zone={found.name} />}
            {found.private_to && <span class="badge">{t.views.privateTo(found.private_to.join(", "))}</span>}
            {tab === "records" && hasRecords && <ViewChoice zone={found} view={view} />}
            <nav class="tabs" aria-label={t.parts}>
              {tabs.map((each) => (
                <a key={each} href={link("zones", name, each)} aria-current={tab === each ? "page" : undefined}>
                  {t.zone[each]}
                </a>
              ))}
            </nav>
          </header>
          {(tab === "records" || tab === "settings") && <SecondaryState zone={found} />}
          {tab === "records" && hasRecords && <RecordTable key={route.value} zone={found.name} view={view} version={`${found.serial} ${lastChange(found.name)}`} filter={filter} isSigned={Boolean(found.signed)} isSecondary={found.source === "secondary"} />}
          {tab === "text" && <ZoneText zone={found.name} version={`${found.serial} ${lastChange(found.name)}`} />}
          {tab === "history" && isPartlyReadable(found) && <Changes zone={found.name} />}
          {tab === "history" && !isPartlyReadable(found) && <History zone={found.name} at={filter} isSecondary={Boolean(found.secondary)} />}
          {tab === "dnssec" && <ZoneSigning zone={found.name} />}
          {tab === "check" && <ZoneCheck key={found.name} zone={found.name} />}
          {tab === "settings" && <ZoneSettings found={found} onChange={zone.reload} />}
        </section>
      )}
    </Contents>
  );
}

/** Comments change without the serial. */
const lastChange = (zone: string) => changes.value.find(({ zones }) => zones.includes(zone))?.revision;

function ViewChoice({ zone, view = "" }: { zone: Zone; view: string | undefined }) {
  const names = [...new Set([...(zone.private_to ?? [...knownViews.value.filter((each) => each.configured).map((each) => each.name), ...(zone.views ?? [])]), view])].filter(Boolean);
  if (!names.length) return null;
  return (
    <select aria-label={t.views.view} value={view} onChange={({ currentTarget: { value } }) => open("zones", zone.name, ...(value ? ["view", value] : []))}>
      <option value="">{t.views.base}</option>
      {names.map((name) => (
        <option key={name} value={name}>{t.views.choice(name, zone.views?.includes(name))}</option>
      ))}
    </select>
  );
}

function History({ zone, at, isSecondary }: { zone: string; at: string; isSecondary: boolean }) {
  if (at) return <PastZone zone={zone} at={at} isSecondary={isSecondary} />;
  return (
    <Changes zone={zone}>
      <PastForm zone={zone} />
    </Changes>
  );
}

function ZoneSettings({ found, onChange }: { found: Zone; onChange: () => void }) {
  const zone = found.name;
  const { problems, run } = useAction();
  const path = `/v1/zones/${encodeURIComponent(zone)}`;
  const drop = () =>
    run(async () => {
      const { serial, records, secondary } = await get<Zone>(path);
      // What is deleted is what the user was told, also if somebody changes the zone meanwhile.
      const request = { changes: [{ do: "drop", zone }], preconditions: records ? [{ if: "serial", zone, serial }] : [], force: true };
      const change = await ask<Changed>("POST", "/v1/changes", { ...request, dry_run: true });
      const lines = [...(records ? describe(change) : [texts.isWaiting]), ...(secondary?.is_catalog ? [texts.dropsMembers] : [])];
      if (!(await isConfirmed({ title: t.zones.dropSure(zone), lines, yes: t.zones.drop }))) return;
      await ask<Changed>("POST", "/v1/changes", { ...request, wait: "all" });
      open("zones");
    });
  return (
    <div class="settings">
      {found.records > 0 && (
        <>
          <ReverseRecords zone={zone} />
          <div class="card action">
            <p>{t.zones.exportHelp}</p>
            <button onClick={() => run(() => download(`${path}/file`, `${zone}zone`))}>{t.zones.export}</button>
          </div>
          <ZoneDelegation zone={zone} />
          <ZoneStates zone={found} onChange={onChange} />
        </>
      )}
      <Conversion zone={found} />
      {may("drop", zone) && (!found.secondary || maySetPrimaries(found)) && (
        <div class="card action">
          <p>{found.secondary ? texts.dropHelp : t.zones.dropHelp}</p>
          <button class="danger" onClick={drop}>
            {t.zones.drop}
          </button>
        </div>
      )}
      <Problems of={problems} />
    </div>
  );
}
