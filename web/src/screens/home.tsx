import { useState } from "preact/hooks";
import { get, may, type Revisions, type Status } from "../api";
import { useOverview } from "../blocking";
import { digCommand } from "../dns_address";
import { changes } from "../live";
import { Alarms } from "../parts/alarms";
import { BackupButton } from "../parts/backups";
import { Command } from "../parts/command";
import { DailyJobs } from "../parts/daily_jobs";
import { Family } from "../parts/family";
import { FirstRun, SetupButton } from "../parts/first_run";
import { Contents, Empty, Problems, useLoad, useRefresh } from "../parts/loading";
import { RecentBlocks } from "../parts/recent_blocks";
import { loadRecentZones, RecentZones } from "../parts/recent_zones";
import { RefusedClients } from "../parts/refused_clients";
import { LINES, RevisionRow } from "../parts/revision";
import { Traffic } from "../parts/traffic";
import { t } from "../texts";

const RECENT = 10;

export function Home() {
  const found = useLoad(() => get<Revisions>("/v1/history", { limit: RECENT, lines: LINES, automatic: "false" }), [changes.value[0]?.revision], "changes");
  const history = found.value?.revisions;
  // This follows the history, so that a burst of changes does not multiply the requests.
  const hosted = useLoad(async () => history && Promise.all([loadRecentZones(history), get<Status>("/v1/status")]), [history]);
  const [zones = [], status] = hosted.value ?? [];
  useRefresh(zones.some((zone) => zone.secondary), hosted);
  // Only a plain name may go into a command for the shell.
  const sample = zones.find(({ name }) => /^\w[\w.-]*$/.test(name));
  const firstQuery = status?.dns.length ? <Command text={digCommand(status, sample ? `${sample.name} SOA` : "example.com")} /> : null;
  const { value: blocking, reload } = useOverview();
  const rules = blocking && blocking.all.state !== "no_rules" && { all: blocking.all, onChanged: reload };
  // The dialog outlasts its card, which goes when the only blocked name is allowed.
  const [isAllowing, setAllowing] = useState(false);
  return (
    <div class="screen scroll home">
      <Traffic first={rules && <DailyJobs {...rules} onAllow={() => setAllowing(true)} />} isBlocking={blocking && Boolean(rules)} firstQuery={firstQuery}>
        <Alarms />
        <RefusedClients />
        <FirstRun />
        {rules && <Family {...rules} />}
        <Problems of={hosted.problems} />
        {history && status && zones.length > 0 && <RecentZones zones={zones} total={status.zones} history={history} />}
      </Traffic>
      {isAllowing && <RecentBlocks onClose={() => setAllowing(false)} />}
      <h2>{t.home.recent}</h2>
      {may("all") && zones.length > 0 && <BackupButton />}
      <Contents of={found}>
        {({ revisions }) => (revisions.length ? revisions.map((revision) => <RevisionRow key={revision.revision} of={revision} />) : <Empty>{t.home.noChanges}</Empty>)}
      </Contents>
      <SetupButton />
    </div>
  );
}
