import { useState } from "preact/hooks";
import { get, may, type Revisions, type Zones } from "../api";
import { blocksAnything, useOverview } from "../blocking";
import { changes } from "../live";
import { Alarms } from "../parts/alarms";
import { BackupButton } from "../parts/backups";
import { DailyJobs } from "../parts/daily_jobs";
import { Family } from "../parts/family";
import { FirstRun, SetupButton } from "../parts/first_run";
import { Contents, Empty, useLoad } from "../parts/loading";
import { RecentBlocks } from "../parts/recent_blocks";
import { RefusedClients } from "../parts/refused_clients";
import { LINES, RevisionRow } from "../parts/revision";
import { Traffic } from "../parts/traffic";
import { t } from "../texts";

const RECENT = 10;

export function Home() {
  const found = useLoad(async () => {
    const [zones, history] = await Promise.all([
      get<Zones>("/v1/zones", { limit: 1 }),
      get<Revisions>("/v1/history", { limit: RECENT, lines: LINES, automatic: "false" }),
    ]);
    return { isEmpty: !zones.zones.length, history: history.revisions };
  }, [changes.value[0]?.revision]);
  const { value: blocking, reload } = useOverview();
  const rules = blocking && blocksAnything(blocking.all) && { all: blocking.all, onChanged: reload };
  // The dialog outlasts its card, which goes when the only blocked name is allowed.
  const [isAllowing, setAllowing] = useState(false);
  return (
    <div class="screen scroll home">
      <Traffic first={rules && <DailyJobs {...rules} onAllow={() => setAllowing(true)} />}>
        <Alarms />
        <RefusedClients />
        <FirstRun />
        {rules && <Family {...rules} />}
      </Traffic>
      {isAllowing && <RecentBlocks onClose={() => setAllowing(false)} />}
      <h2>{t.home.recent}</h2>
      {may("all") && found.value?.isEmpty === false && <BackupButton />}
      <Contents of={found}>
        {({ history }) => (history.length ? history.map((revision) => <RevisionRow key={revision.revision} of={revision} />) : <Empty>{t.home.noChanges}</Empty>)}
      </Contents>
      <SetupButton />
    </div>
  );
}
