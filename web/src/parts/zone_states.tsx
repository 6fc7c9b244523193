// Publishes or suspends a zone or lowers its TTLs, and shows these states.
import { ask, type Changed, may, type Zone } from "../api";
import { nameOf } from "../reading";
import { texts } from "../texts/zone_states";
import { Problems, useAction } from "./loading";
import { isConfirmed } from "./question";
import { SecondaryBadge } from "./secondary_zone";

export function StateBadges({ zone }: { zone: Zone }) {
  return (
    <>
      <SecondaryBadge zone={zone} />
      {zone.suspended && <span class="badge">{texts.suspended}</span>}
      {zone.old_ttls_expire_at_ms && <span class="badge">{texts.lowered}</span>}
    </>
  );
}

export function ZoneStates({ zone, onChange }: { zone: Zone; onChange: () => void }) {
  const { problems, isBusy, run } = useAction();
  if (!may("apex", zone.name)) return null;

  const path = `/v1/zones/${encodeURIComponent(zone.name)}`;
  const change = (method: string, state: string, body?: object) =>
    run(async () => {
      await ask<Changed>(method, `${path}/${state}?wait=all`, body).finally(onChange);
    });
  const suspend = async () => {
    const title = texts.suspendSure(nameOf(zone));
    if (await isConfirmed({ title, lines: [texts.suspendHelp], yes: texts.suspend })) {
      await change("PUT", "suspension");
    }
  };
  const publish = async () => {
    const title = texts.publishSure(nameOf(zone));
    if (await isConfirmed({ title, lines: [texts.publishHelp], yes: texts.publish })) {
      await change("DELETE", "privacy");
    }
  };
  const resume = () => change("DELETE", "suspension");
  const lower = () => change("PUT", "lowered-ttls", {});
  const restore = () => change("DELETE", "lowered-ttls");
  const expiryMs = zone.old_ttls_expire_at_ms;
  return (
    <>
      {zone.source !== "secondary" && may("update", zone.name) && (
        <div class="card action">
          <p>{expiryMs ? texts.expiry(new Date(expiryMs).toLocaleString()) : texts.lowerHelp}</p>
          <button type="button" disabled={isBusy} onClick={expiryMs ? restore : lower}>
            {expiryMs ? texts.restore : texts.lower}
          </button>
        </div>
      )}
      {zone.private_to && may("settings") && (
        <div class="card action">
          <p>{texts.publishHelp}</p>
          <button type="button" disabled={isBusy} onClick={publish}>
            {texts.publish}
          </button>
        </div>
      )}
      <div class="card action">
        <p>{texts.suspendHelp}</p>
        <button type="button" disabled={isBusy} onClick={zone.suspended ? resume : suspend}>
          {zone.suspended ? texts.resume : texts.suspend}
        </button>
      </div>
      <Problems of={problems} />
    </>
  );
}
