// The node's alarms as sentences, each with a link to the place to act.
import { useState } from "preact/hooks";
import { ask, get, may, type RecordSet } from "../api";
import { firstAddress } from "../list_titles";
import { type Alarm, alarms } from "../live";
import { link, settingLink } from "../route";
import { t } from "../texts";
import { texts } from "../texts/home";
import { readable } from "../wording";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";

type Place = NonNullable<Alarm["place"]>;

const words = texts.alarms;

export function Alarms() {
  if (!alarms.value?.length) return null;
  return (
    <section class="attention alarms">
      <h2>{t.home.attention}</h2>
      <ul>
        {alarms.value.map(({ subject, summary, since_ms, place }) => (
          <li key={subject}>
            <p>{readable(summary)}</p>
            {place?.kind === "block_lists" && <small>{firstAddress(summary)}</small>}
            <div class="tools">
              {place && <PlaceLink place={place} />}
              {place?.kind === "secondary_zone" && place.name && <Transfer zone={place.name} />}
              {since_ms > 0 && <small>{words.since(time(since_ms))}</small>}
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Return the label and the address of the link to a place; nothing if the account can't open it. */
function linkTo({ kind, name = "" }: Place): [label: string, address: string] | undefined {
  switch (kind) {
    case "accounts":
      return may("accounts") ? [words.accounts, link("access")] : undefined;
    case "backups":
      return [words.backups, link("cluster")];
    case "block_lists":
      return [words.blockLists, link("blocking")];
    case "cluster":
      return [words.cluster, link("cluster")];
    case "dnssec":
      return [words.dnssec, link("zones", name, "dnssec")];
    case "history":
      return [words.history, link("activity")];
    case "pool":
      return name ? [words.pool, link("pools", name)] : [words.pools, link("pools")];
    case "secondary_zone":
      return [words.zone, link("zones", name)];
    case "setting":
      return [name ? words.setting : words.settings, settingLink(name)];
    case "upstreams":
      return may("resolver") ? [words.upstreams, link("resolver")] : undefined;
    case "view":
      return [words.views, link("views")];
    case "zone_check":
      return [words.zoneCheck, link("zones", name, "check")];
    case "zones":
      return [words.zones, link("zones")];
    default:
      return undefined;
  }
}

function PlaceLink({ place }: { place: Place }) {
  if (place.kind === "alias") return <AliasLink name={place.name ?? ""} />;
  const found = linkTo(place);
  return found ? <a href={found[1]}>{found[0]}</a> : null;
}

function AliasLink({ name }: { name: string }) {
  const zone = useLoad(() => get<RecordSet>(`/v1/rrsets/${encodeURIComponent(name)}/ALIAS`), [name])
    .value?.zone;
  return (
    <a href={zone ? link("zones", zone, "records", "ALIAS") : link("zones")}>
      {zone ? words.record : words.zones}
    </a>
  );
}

/** Fetches a secondary zone again, also if its serial has gone back. */
function Transfer({ zone }: { zone: string }) {
  const { problems, isBusy, run } = useAction();
  const [isDone, setDone] = useState(false);
  if (!may("apex", zone) || !may("update", zone)) return null;
  const transfer = async () => {
    const question = {
      title: words.transferSure(zone),
      lines: [words.transferMeans],
      yes: words.transfer,
    };
    if (!(await isConfirmed(question))) return;
    await ask("POST", `/v1/copied-zones/${encodeURIComponent(zone)}/retransfer`);
    setDone(true);
  };
  if (isDone) return <span role="status">{words.transferred}</span>;
  return (
    <>
      <button type="button" class="quiet" disabled={isBusy} onClick={() => run(transfer)}>
        {words.transfer}
      </button>
      <Problems of={problems} />
    </>
  );
}
