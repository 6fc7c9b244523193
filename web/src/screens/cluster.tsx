// The nodes with their figures, and the backups.
import { useState } from "preact/hooks";
import { ApiError, ask, get, may, type JoinToken, type Member, type Statistics, type Status } from "../api";
import { Backends } from "../parts/backends";
import { Backups } from "../parts/backups";
import { Certificate } from "../parts/certificate";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { RowMenu } from "../parts/menu";
import { NewNode } from "../parts/new_node";
import { isConfirmed } from "../parts/question";
import { Secondaries } from "../parts/secondaries";
import { t } from "../texts";
import { states } from "../texts/server_states";

type Figures = Statistics["total"];

const READINGS = [t.cluster.queries, t.cluster.latency, t.cluster.memory, t.cluster.processor];

export function Cluster() {
  const found = useLoad(async () => {
    const [{ members }, status, { members: figures }, obstacle] = await Promise.all([
      get<{ members: Member[] }>("/v1/members"),
      get<Status>("/v1/status"),
      get<Statistics>("/v1/stats"),
      findObstacle(),
    ]);
    return { members, status, obstacle, figures: new Map(figures.map((each) => [each.id, each.figures])) };
  }, [], "state");
  const [token, setToken] = useState<JoinToken>();
  const { problems, run } = useAction();
  const remove = (id: string) =>
    run(async () => {
      const voters = found.value?.members.filter(({ role, id: other }) => role === "voter" && other !== id).length ?? 0;
      if (!(await isConfirmed({ title: t.cluster.removeSure(id), lines: [t.cluster.left(voters)], yes: t.remove }))) return;
      await ask("DELETE", `/v1/members/${encodeURIComponent(id)}`);
      found.reload();
    });
  const lead = (id: string) =>
    run(async () => {
      await ask("PUT", "/v1/leader", { id });
      found.reload();
    });
  return (
    <section class="screen scroll">
      <header>
        <h1>{t.cluster.title}</h1>
        {may("members") && (
          <button class="main" onClick={() => run(async () => setToken(await ask<JoinToken>("POST", "/v1/join-tokens", {})))}>
            {t.cluster.add}
          </button>
        )}
      </header>
      <Problems of={problems} />
      {token && <NewNode key={token.token} token={token} members={found.value?.members ?? []} onClose={() => setToken(undefined)} />}
      {found.value && !found.problems.length && <Availability {...found.value} />}
      <Contents of={found}>
        {({ members, status, figures }) => (
          <table class="stacked">
            <thead>
              <tr>
                <th>{t.cluster.node}</th>
                <th>{t.cluster.state}</th>
                {READINGS.map((label) => <th class="number" key={label}>{label}</th>)}
                <th>{t.cluster.address}</th>
                {may("members") && <th><span class="only-read">{t.actions}</span></th>}
              </tr>
            </thead>
            <tbody>
              {members.map((member) => (
                <tr key={member.id}>
                  <td>
                    <b>{member.id}</b> <span class="badge">{member.id === status.leader ? t.cluster.leader : member.role}</span>
                  </td>
                  <td class={member.connected === false ? "warning" : ""}>{found.problems.length ? states.unknown : stateOf(member)}</td>
                  <Readings of={figures.get(member.id)} />
                  <td class="across" data-label={t.cluster.address}>
                    {member.address}
                    <div class="dim version">{versionOf(member)}</div>
                  </td>
                  {may("members") && (
                    <td class="menu">
                      <RowMenu
                        label={t.home.node(member.id)}
                        of={[
                          member.role === "voter" && member.connected !== false && Boolean(status.leader) && member.id !== status.leader && { label: t.cluster.lead, run: () => lead(member.id) },
                          members.length > 1 && { label: t.remove, isDangerous: true, run: () => remove(member.id) },
                        ]}
                      />
                    </td>
                  )}
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Contents>
      <Backups />
      <Backends />
      <Secondaries />
      <Certificate />
    </section>
  );
}

/** Return why this node would not accept a change now, or nothing if it would. */
async function findObstacle(): Promise<string | undefined> {
  try {
    await get("/health/write");
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 503) throw error;
    return error.message;
  }
}

/** Says whether changes work, and how many voters they need. */
function Availability({ members, obstacle }: { members: Member[]; obstacle: string | undefined }) {
  const voters = members.filter(({ role }) => role === "voter");
  const connected = voters.filter((member) => member.connected !== false).length;
  // The leader may reach voters that this node does not.
  const hasCount = voters.length > 1 && (obstacle || connected > voters.length / 2);
  return (
    <p class={`availability ${obstacle ? "stopped" : connected < voters.length ? "reduced" : ""}`} role="status">
      <b>{obstacle ? t.cluster.stopped : t.cluster.works}</b> {obstacle} {hasCount && t.cluster.voters(connected, voters.length)} {obstacle && t.cluster.stillAnswers}
    </p>
  );
}

function Readings({ of: figures }: { of: Figures | null | undefined }) {
  const queries = figures && (figures.rates["queries_udp"] ?? 0) + (figures.rates["queries_tcp"] ?? 0);
  const shown = figures
    ? [
        Math.round(queries ?? 0).toLocaleString("en"),
        figures.latency_p99_us === null ? "–" : t.duration(figures.latency_p99_us),
        t.octets(figures.memory_octets),
        `${Math.round(figures.cpu_percent)} %`,
      ]
    : ["–", "–", "–", "–"];
  return (
    <>
      {shown.map((text, n) => (
        <td class="number" key={n} data-label={READINGS[n]}>
          {text}
        </td>
      ))}
    </>
  );
}

function versionOf({ connected, version }: Member): string {
  if (!version) return t.cluster.noVersion;
  return connected ? t.cluster.version(version) : t.cluster.lastSeen(version);
}

function stateOf({ connected, lag }: Member): string {
  if (connected === false) return t.cluster.lost;
  if (!connected || typeof lag !== "number") return states.unknown;
  return lag ? t.cluster.behind(lag) : t.cluster.current;
}
