// Whether a zone is signed (DNSSEC), the record for its parent, and what can be done.
import { ask, get, may, type Changed, type Signing } from "../api";
import { t } from "../texts";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";

export function ZoneSigning({ zone }: { zone: string }) {
  const path = `/v1/zones/${encodeURIComponent(zone)}/dnssec`;
  const loaded = useLoad(() => get<Signing>(path), [zone]);
  const { problems, isBusy, run } = useAction();
  const order = (word: "on" | "roll" | "step" | "zonemd" | "no-zonemd" | "off") => {
    void run(async () => {
      const question = { title: t.signing.offSure(zone), lines: [t.signing.offMeans], yes: t.signing.off };
      if (word === "off" && !(await isConfirmed(question))) return;
      await ask<Changed>("POST", `${path}?wait=all`, { order: word });
      loaded.reload();
    });
  };
  return (
    <section>
      <h2>DNSSEC</h2>
      <Contents of={loaded}>
        {({ signed, ds, step, waiting, manual, zonemd, ds_early, ds_from_ms, ending, warning }) => (
          <>
            <p>{ending ? t.signing.ending : ds_early ? t.signing.early(ds_from_ms ? time(ds_from_ms + 59_999) : "") : t.signing[signed]}</p>
            {ds && <pre>{ds}</pre>}
            {step && <p>{step}</p>}
            {warning && <p>{warning}</p>}
            {may("apex", zone) && signed !== "elsewhere" && (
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
      <Problems of={problems} />
    </section>
  );
}
