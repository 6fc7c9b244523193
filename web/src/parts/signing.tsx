// Whether a zone is signed (DNSSEC), the record for its parent, and what can be done.
import { useState } from "preact/hooks";
import { ask, get, may, type Changed, type Signing } from "../api";
import { copyText } from "../clipboard";
import { open } from "../route";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts as delegationTexts } from "../texts/delegations";
import { readable } from "../wording";
import { ZoneDelegation } from "./delegation";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";

/** The names that registrars' forms give the numbers (IANA's DNSSEC registries). */
const ALGORITHMS: Record<string, string> = {
  5: "RSA/SHA-1",
  7: "RSASHA1-NSEC3-SHA1",
  8: "RSA/SHA-256",
  10: "RSA/SHA-512",
  13: "ECDSA P-256 with SHA-256",
  14: "ECDSA P-384 with SHA-384",
  15: "Ed25519",
  16: "Ed448",
};
const DIGESTS: Record<string, string> = { 2: "SHA-256", 4: "SHA-384" };

const pathOf = (zone: string) => `/v1/zones/${encodeURIComponent(zone)}/dnssec`;

function Copy({ text, what }: { text: string; what?: string }) {
  const [copied, setCopied] = useState("");
  const copy = async ({ currentTarget }: { currentTarget: HTMLElement }) => {
    if (await copyText(text, currentTarget.parentElement?.querySelector("pre, code") ?? currentTarget)) setCopied(text);
  };
  return (
    <button class={what ? "quiet" : "main"} aria-label={what && `${t.copy}: ${what}`} onClick={copy} onBlur={() => setCopied("")}>
      {copied === text ? t.copied : t.copy}
    </button>
  );
}

function Fields({ title, of }: { title: string; of: [label: string, value: string, meaning?: string | undefined][] }) {
  return (
    <section>
      <h2>{title}</h2>
      {of.map(([label, value, meaning]) => (
        <div class="to-copy" key={label}>
          <span class="dim">{label}</span>
          <span>
            <code>{value}</code> <span class="dim">{meaning}</span>
          </span>
          <Copy text={value} what={label} />
        </div>
      ))}
    </section>
  );
}

/** The DS record whole, and field by field; some registries want the key instead. */
function ForRegistrar({ ds, dnskey }: { ds: string; dnskey: string | null | undefined }) {
  const [tag = "", number = "", kind = "", ...digest] = ds.split(" ").slice(3);
  const [flags = "", protocol = "", , ...key] = dnskey?.split(" ") ?? [];
  const { fields } = t.signing;
  const algorithm: [string, string, string | undefined] = [fields.algorithm, number, ALGORITHMS[number]];
  return (
    <>
      <div class="to-copy whole">
        <pre>{ds}</pre>
        <Copy text={ds} />
      </div>
      <Fields title={t.signing.asDs} of={[[fields.tag, tag], algorithm, [fields.kind, kind, DIGESTS[kind]], [fields.digest, digest.join("")]]} />
      {dnskey && <Fields title={t.signing.asKey} of={[[fields.flags, flags, "KSK"], [fields.protocol, protocol], algorithm, [fields.key, key.join("")]]} />}
    </>
  );
}

/** Signs the zone, and opens the tab with its DS record. */
export function SignButton({ zone }: { zone: string }) {
  const { problems, isBusy, run } = useAction();
  const sign = async () => {
    await ask<Changed>("POST", `${pathOf(zone)}?wait=all`, { order: "on" });
    open("zones", zone, "dnssec");
  };
  return (
    <>
      <button class="quiet" disabled={isBusy} onClick={() => run(sign)}>{t.signing.on}</button>
      <Problems of={problems} />
    </>
  );
}

export function ZoneSigning({ zone }: { zone: string }) {
  const path = pathOf(zone);
  const loaded = useLoad(() => get<Signing>(path), [zone], "changes");
  const { problems, isBusy, run } = useAction();
  const [resigned, setResigned] = useState("");
  const order = (word: "on" | "resign" | "roll" | "step" | "zonemd" | "no-zonemd" | "off") => {
    void run(async () => {
      const question = { title: t.signing.offSure(zone), lines: [t.signing.offMeans], yes: t.signing.off };
      if (word === "off" && !(await isConfirmed(question))) return;
      if (word === "roll" && !(await isConfirmed({ title: t.signing.rollSure(zone), lines: [t.signing.rollMeans], yes: t.signing.roll }))) return;
      setResigned("");
      await confirmingForce((force) => ask<Changed>("POST", `${path}?wait=all${force ? "&force=true" : ""}`, { order: word }));
      if (word === "resign") setResigned(zone);
      loaded.reload();
    });
  };
  return (
    <section class="scroll signing">
      <Contents of={loaded}>
        {({ signed, ds, dnskey, step, waiting, manual, zonemd, ds_early, ds_from_ms, ending, warning, parent, schedule, fault }) => (
          <>
            {fault && <p class="warning" role="alert">{readable(fault)}</p>}
            <p>{ending ? t.signing.ending : parent ? delegationTexts.keptIn(parent, ds_from_ms ? time(ds_from_ms + 59_999) : "") : ds_early ? t.signing.early(ds_from_ms ? time(ds_from_ms + 59_999) : "") : t.signing[signed]}</p>
            {ds && (parent ? <pre>{ds}</pre> : <ForRegistrar ds={ds} dnskey={dnskey} />)}
            {step && <p>{readable(step)}</p>}
            {schedule?.map(({ key, lifetime_s, next_ms }) => (
              <p key={key}>{t.signing.scheduled(key.toUpperCase(), Math.round(lifetime_s / 86_400), time(next_ms))}</p>
            ))}
            {warning && <p>{readable(warning)}</p>}
            {may("apex", zone) && (signed !== "elsewhere" || warning) && (
              <div class="tools">
                {(signed === "no" || ending) && (
                  <button class="main" disabled={isBusy} onClick={() => order("on")}>
                    {ending ? t.signing.keep : t.signing.on}
                  </button>
                )}
                {signed === "here" && !step && (
                  <button disabled={isBusy} onClick={() => order("roll")}>
                    {t.signing.roll}
                  </button>
                )}
                {waiting && manual && !ending && (
                  <button class="main" disabled={isBusy} onClick={() => order("step")}>
                    {t.signing.step}
                  </button>
                )}
                {signed === "here" && (
                  <button disabled={isBusy} title={t.signing.digestWhy} onClick={() => order(zonemd ? "no-zonemd" : "zonemd")}>
                    {zonemd ? t.signing.noDigest : t.signing.digest}
                  </button>
                )}
                {signed !== "no" && (
                  <button disabled={isBusy} onClick={() => order("resign")}>
                    {t.signing.resign}
                  </button>
                )}
                {signed === "here" && !ending && (
                  <button class="danger" disabled={isBusy} onClick={() => order("off")}>
                    {t.signing.off}
                  </button>
                )}
              </div>
            )}
          </>
        )}
      </Contents>
      {resigned === zone && <p role="status">{t.signing.resigned}</p>}
      <ZoneDelegation zone={zone} />
      <Problems of={problems} />
    </section>
  );
}
