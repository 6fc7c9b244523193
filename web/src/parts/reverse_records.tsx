// Whether the addresses of a zone get PTR records, and which of them have none.
import { useState } from "preact/hooks";
import { ask, type Changed, get, ifUnchanged, may } from "../api";
import { saveEdit } from "../edits";
import type { components } from "../openapi";
import { readZone, shownName } from "../reading";
import { texts as editTexts } from "../texts/edits";
import { texts } from "../texts/reverse";
import { Problems, useAction, useLoad } from "./loading";
import { NewZone } from "./new_zone";
import { isConfirmed } from "./question";

type State = components["schemas"]["ReverseState"];
type Change = { enabled: boolean; networks?: string[]; keep?: boolean; adopt?: boolean };

const ROWS_SHOWN = 50;

/** Opens the dialog for a new zone with the reverse zone of the /24 or /64 around `address`. */
function CreateZone({ address }: { address: string }) {
  const [name, setName] = useState<string | null>();
  const { problems, isBusy, run } = useAction();
  const network = `${address}/${address.includes(":") ? 64 : 24}`;
  const open = () => run(async () => setName((await readZone({ name: network })).name));
  return (
    <>
      <button type="button" class="quiet" disabled={isBusy} onClick={open}>
        {texts.createZone}
      </button>
      <Problems of={problems} />
      {name && <NewZone initialName={name} onClose={() => setName(undefined)} />}
    </>
  );
}

function Missing({ state }: { state: State }) {
  const rows = state.first_missing.slice(0, ROWS_SHOWN);
  if (!rows.length) return null;
  return (
    <>
      <dl>
        {rows.map(({ name, address, code, reason }) => (
          <div key={`${name} ${address}`}>
            <dt>{address}</dt>
            <dd>
              {shownName(name)} <span class="dim">{reason}</span>
              {code === "no_reverse_zone" && may("create") && <CreateZone address={address} />}
            </dd>
          </div>
        ))}
      </dl>
      {state.missing > rows.length && <p class="dim">{texts.more(state.missing - rows.length)}</p>}
    </>
  );
}

export function ReverseRecords({ zone }: { zone: string }) {
  const path = `/v1/zones/${encodeURIComponent(zone)}/reverse-records`;
  const loaded = useLoad(() => get<State>(path), [zone], "changes");
  const { problems, isBusy, run } = useAction();
  const [typed, setTyped] = useState<{ text: string; seen: State }>();
  const state = loaded.value;
  if (/(^|\.)(in-addr|ip6)\.arpa\.$/i.test(zone)) return null;
  if (!state) return <Problems of={loaded.problems} />;

  const text = typed?.text ?? state.networks.join(", ");
  const networks = text.split(/[\s,]+/).filter(Boolean);
  const put = async (change: Change) => {
    const fieldsOf = ({ enabled, networks }: Change): Change => ({
      enabled,
      networks: networks ?? [],
    });
    await saveEdit({
      what: editTexts.what.reverse(zone),
      labels: { enabled: texts.keep, networks: texts.networks },
      seen: fieldsOf(typed?.seen ?? state),
      typed: fieldsOf(change),
      load: async () => {
        const now = await get<State>(path);
        return state.enabled && change.enabled && !now.enabled ? undefined : now;
      },
      fieldsOf,
      save: ({ networks }, stored) => {
        const body = { ...change, networks: change.enabled ? networks : [] };
        return ask<Changed>("PUT", `${path}?wait=all`, body, ifUnchanged(stored));
      },
    }).finally(loaded.reload);
    setTyped(undefined);
  };
  const turn = async () => {
    if (!state.enabled) return put({ enabled: true, networks });
    const question = { title: texts.offSure(zone), lines: [texts.offMeans], yes: texts.off };
    if (await isConfirmed(question)) await put({ enabled: false });
  };
  const isLocked = isBusy || !may("settings");
  return (
    <section class="card">
      <h2>{texts.title}</h2>
      <p class="dim">{texts.help}</p>
      <div class="tools">
        <label>
          <input
            type="checkbox"
            role="switch"
            checked={state.enabled}
            aria-checked={state.enabled}
            disabled={isLocked}
            onChange={() => run(turn)}
          />
          {texts.keep}
        </label>
        <label>
          {texts.networks}{" "}
          <input
            value={text}
            placeholder={texts.allNetworks}
            disabled={isLocked}
            onInput={({ currentTarget }) =>
              setTyped({ text: currentTarget.value, seen: typed?.seen ?? state })
            }
          />
        </label>
        {state.enabled && typed !== undefined && (
          <button
            type="button"
            disabled={isLocked}
            onClick={() => run(() => put({ enabled: true, networks }))}
          >
            {texts.save}
          </button>
        )}
        {state.enabled && may("settings") && (
          <button
            type="button"
            class="quiet"
            disabled={isBusy}
            onClick={() => run(() => put({ enabled: false, keep: true }))}
          >
            {texts.release}
          </button>
        )}
      </div>
      {state.enabled && <p>{texts.state(state.matching, state.matching + state.missing)}</p>}
      {!!state.adoptable && (
        <p>
          {texts.adoptable(state.adoptable)}{" "}
          <button
            type="button"
            disabled={isLocked}
            onClick={() => run(() => put({ enabled: true, networks: state.networks, adopt: true }))}
          >
            {texts.adopt}
          </button>
        </p>
      )}
      <Missing state={state} />
      <Problems of={[...loaded.problems, ...problems]} />
    </section>
  );
}
