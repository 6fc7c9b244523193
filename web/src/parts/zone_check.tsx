// Checks a zone when its tab is opened, and lists the findings with what to do.
import { useEffect, useState } from "preact/hooks";
import { ask, may } from "../api";
import type { components } from "../openapi";
import { settingLink } from "../route";
import { texts } from "../texts/zone_check";
import { readable } from "../wording";
import { Problems, useAction } from "./loading";

type Report = components["schemas"]["ZoneCheck"];

export function ZoneCheck({ zone }: { zone: string }) {
  const [report, setReport] = useState<Report>();
  const { problems, isBusy, run } = useAction();
  const path = `/v1/zones/${encodeURIComponent(zone)}/check`;
  const check = () =>
    run(async () => {
      setReport(undefined);
      setReport(await ask<Report>("POST", path));
    });
  const change = (method: "PUT" | "DELETE", id: string) =>
    run(async () => {
      await ask(method, `${path}/acknowledged/${encodeURIComponent(id)}`);
      setReport(await ask<Report>("POST", path));
    });
  useEffect(() => void check(), [zone]);
  return (
    <div class="card zone-check">
      <header>
        <p role="status">
          {isBusy && texts.running}
          {report && !isBusy && (
            <>
              <b>{verdictOf(report)}</b> <span class="dim">{texts.from(report.node)}</span>
            </>
          )}
        </p>
        {may("settings") && <a href={settingLink("zone_checks.daily")}>{texts.daily}</a>}
        <button type="button" disabled={isBusy} onClick={check}>
          {texts.again}
        </button>
      </header>
      <Problems of={problems} />
      {report && (
        <Findings
          report={report}
          isBusy={isBusy}
          change={may("update", zone) ? change : undefined}
        />
      )}
    </div>
  );
}

function verdictOf({ verdict, counts }: Report): string {
  if (verdict !== "mistakes") return texts.verdicts[verdict];
  return texts.mistakes(counts.error ?? 0, counts.warning ?? 0);
}

interface FindingsProps {
  report: Report;
  isBusy: boolean;
  /** Acknowledges a finding, or withdraws that; undefined if the account may not. */
  change: ((method: "PUT" | "DELETE", id: string) => unknown) | undefined;
}

function Findings({ report: { findings, counts, acknowledged }, isBusy, change }: FindingsProps) {
  const omitted = Object.values(counts).reduce((sum, each) => sum + each, 0) - findings.length;
  if (!findings.length && !acknowledged.length) return null;
  return (
    <>
      <ul>
        {findings.map(({ id, severity, text, hint }) => (
          <li key={text}>
            <span class="badge" data-severity={severity}>
              {texts.severities[severity]}
            </span>
            <div>
              <p>{readable(text)}</p>
              <p class="dim">{hint}</p>
              {change && severity !== "note" && (
                <button
                  type="button"
                  title={texts.acknowledgeHint}
                  disabled={isBusy}
                  onClick={() => change("PUT", id)}
                >
                  {texts.acknowledge}
                </button>
              )}
            </div>
          </li>
        ))}
        {acknowledged.map(({ id = "", text, by = "", note = "" }) => (
          <li key={id}>
            <span class="badge">{texts.acknowledged}</span>
            <div>
              <p>{readable(text)}</p>
              <p class="dim">{texts.acknowledgedBy(by, note)}</p>
              {change && (
                <button type="button" disabled={isBusy} onClick={() => change("DELETE", id)}>
                  {texts.withdraw}
                </button>
              )}
            </div>
          </li>
        ))}
      </ul>
      {omitted > 0 && <p class="dim">{texts.omitted(omitted)}</p>}
    </>
  );
}
