// The zones on Home: those that were changed last, each with its last change.
import { get, type Revision, type Zone } from "../api";
import { nameOf } from "../reading";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/home";
import { time } from "../times";
import { listZones, withoutLists } from "../zone_listing";
import { StateBadges } from "./zone_states";

const SHOWN = 5;

/** Return a few zones, newest change first. The *history* names them: to sort all zones by time,
 * the node would have to read every one. */
export async function loadRecentZones(history: Revision[]): Promise<Zone[]> {
  const { zones, next } = await listZones({ limit: SHOWN });
  const changed = next ? [...new Set(history.flatMap((revision) => revision.zones))] : [];
  const others = changed
    .slice(0, SHOWN)
    .filter((name) => !zones.some((zone) => zone.name === name))
    .map((name) => get<Zone>(`/v1/zones/${encodeURIComponent(name)}`));
  // The history also names zones that have been deleted.
  const found = (await Promise.allSettled(others)).flatMap((each) =>
    each.status === "fulfilled" && each.value.source !== "block-list" ? [each.value] : [],
  );
  return [...found, ...zones]
    .sort((one, other) => (other.changed_at_ms ?? 0) - (one.changed_at_ms ?? 0))
    .slice(0, SHOWN);
}

type Props = { zones: Zone[]; total: number; history: Revision[] };

export function RecentZones({ zones, total, history }: Props) {
  return (
    <section class="card recent-zones">
      <header>
        <h2>{t.zones.title}</h2>
        <a href={link("zones")}>{texts.zones.all(withoutLists(total))}</a>
      </header>
      {zones.map((zone) => (
        <Row key={zone.name} zone={zone} history={history} />
      ))}
    </section>
  );
}

function Row({ zone, history }: { zone: Zone; history: Revision[] }) {
  const last = history.find(
    ({ zones, at_ms }) => zones.includes(zone.name) && at_ms === zone.changed_at_ms,
  );
  const who = last && (last.display_actor || last.actor || last.door);
  return (
    <div>
      <span class="data">
        <a href={link("zones", zone.name)}>{nameOf(zone)}</a>
        <StateBadges zone={zone} />
        {zone.signed && <span class="badge signed">{t.zones.signed}</span>}
      </span>
      <span class="number dim">{t.count(zone.records, "record")}</span>
      {zone.changed_at_ms && (
        <a class="dim" href={link("zones", zone.name, "history")}>
          {texts.zones.changed(time(zone.changed_at_ms), who)} {last?.note && <q>{last.note}</q>}
        </a>
      )}
    </div>
  );
}
