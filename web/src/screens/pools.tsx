// The pools, with the state of each member as each node sees it.  #/pools/NAME shows one of them, and
// #/pools/NAME/new makes it.
import { useState } from "preact/hooks";
import { ask, may, type Changed, type PoolState } from "../api";
import { Contents, Empty, Problems, useAction, useLoad } from "../parts/loading";
import { RowMenu } from "../parts/menu";
import { NewPool, placeOf, PoolEditor } from "../parts/pool_editor";
import { isConfirmed } from "../parts/question";
import { time } from "../parts/revision";
import { listPools, pathOf } from "../pools";
import { shownName } from "../reading";
import { link, route } from "../route";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { tell } from "../drafts";

export function Pools() {
  const [, only, isNew] = route.value;
  const found = useLoad(listPools, [isNew], "state");
  const [edited, setEdited] = useState<PoolState>();
  const isStale = found.problems.length > 0;
  return (
    <section class="screen scroll">
      <header>
        <h1>{t.screens.pools}</h1>
        {only && <a href={link("pools")}>{t.pools.all}</a>}
      </header>
      <Contents of={found}>
        {(pools, shown = pools.filter(({ name }) => !only || name === only.toLowerCase())) =>
          !isStale && (shown.length ? shown.map((each) => <PoolCard key={each.name} of={each} onEdit={() => setEdited(each)} onChanged={found.reload} />) : <Empty>{t.pools.none}</Empty>)
        }
      </Contents>
      {only && isNew && <NewPool name={only} onClose={() => location.replace(link("pools", only))} />}
      {edited && (
        <PoolEditor
          name={edited.name}
          pool={edited.pool}
          onClose={() => {
            setEdited(undefined);
            found.reload();
          }}
        />
      )}
    </section>
  );
}

const isBad = (state: string) => ["down", "unable", "silent"].includes(state);

function State({ state }: { state: keyof typeof t.pools.states }) {
  return <b class={state === "up" ? "come" : isBad(state) ? "gone" : "dim"}>{t.pools.states[state]}</b>;
}

function PoolCard({ of: { name, zone, pool, members, answered, problem }, onEdit, onChanged }: { of: PoolState; onEdit: () => void; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  const order = (method: string, path: string, body?: object) => confirmingForce((force) => tell(() => ask<Changed>(method, `${pathOf(name)}${path}?wait=all&force=${force}`, body))).then(onChanged);
  const mayEdit = may("update", zone);
  const pause = (isPaused: boolean, address?: string) => {
    const label = isPaused ? t.pools.resume : t.pools.pause;
    const turn = () => order("POST", isPaused ? "/resume" : "/pause", { members: address ? [address] : [] });
    return mayEdit && <button class="quiet" disabled={isBusy} aria-label={`${label} ${address ?? shownName(name)}`} onClick={() => run(turn)}>{label}</button>;
  };
  const remove = async () => {
    if (await isConfirmed({ title: t.pools.removeSure(name), lines: [t.pools.removeMeans(answered.join(", "))], yes: t.remove })) await order("DELETE", "");
  };
  return (
    <article class="card">
      <header>
        <h2><a href={link("zones", zone, "records", name)}>{shownName(name)}</a></h2>
        {pause(pool.paused)}
        {mayEdit && <RowMenu label={name} of={[{ label: t.edit, run: onEdit }, { label: t.remove, isDangerous: true, run: () => run(remove) }]} />}
      </header>
      <p class="dim">{pool.paused ? t.pools.paused : pool.check ? t.pools.checked(pool.check) : t.pools.unchecked}</p>
      {members.some((each) => each.answered && each.state === "down") && <p class="warning">{t.pools.allDown}</p>}
      <Problems of={problem ? [{ detail: problem }, ...problems] : problems} />
      {members.map(({ address, state, answered: isAnswered, reason, since_ms, nodes }, n, _, member = pool.members[n]!) => (
        <div class="member-row" key={address}>
          <div>
            <code>{address}</code>
            <p class="dim">{t.pools.traits(member.weight, pool.members.some(({ priority }) => priority !== member.priority) ? member.priority : undefined, placeOf(member))}</p>
          </div>
          <div>
            <State state={state} /> {since_ms && <span class="dim">{t.pools.since(time(since_ms))}</span>} <span class={`badge ${isAnswered ? "own" : "base"}`}>{isAnswered ? t.pools.answered : t.pools.leftOut}</span>
            {state === "down" && <p>{reason}</p>}
          </div>
          <ul class="nodes">
            {nodes.map((each) => (
              <li key={each.node}>
                {t.cluster.node} {each.node}: <State state={each.state} /> <span class="dim">{each.reason}</span>
              </li>
            ))}
          </ul>
          {pool.members.some((other) => other !== member && !other.paused) && pause(member.paused, address)}
        </div>
      ))}
    </article>
  );
}
