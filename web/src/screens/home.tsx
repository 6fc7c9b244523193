import { get, may, type Revisions, type Zones } from "../api";
import { changes } from "../live";
import { Alarms } from "../parts/alarms";
import { BackupButton } from "../parts/backups";
import { HomeFamily } from "../parts/family";
import { FirstRun, SetupButton } from "../parts/first_run";
import { Contents, Empty, useLoad } from "../parts/loading";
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
  return (
    <div class="screen scroll home">
      <Traffic>
        <Alarms />
        <RefusedClients />
        <FirstRun />
        <HomeFamily />
      </Traffic>
      <h2>{t.home.recent}</h2>
      {may("all") && found.value?.isEmpty === false && <BackupButton />}
      <Contents of={found}>
        {({ history }) => (history.length ? history.map((revision) => <RevisionRow key={revision.revision} of={revision} />) : <Empty>{t.home.noChanges}</Empty>)}
      </Contents>
      <SetupButton />
    </div>
  );
}
