// The delegation of a zone from another zone of the cluster: the offer for a new zone, and its state.
import { useState } from "preact/hooks";
import { ask, type Changed, type Delegation, get, may } from "../api";
import { describe, preview } from "../preview";
import { texts } from "../texts/delegations";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

const pathOf = (zone: string) => `/v1/zones/${encodeURIComponent(zone)}/delegation`;

/** A name of several labels. Anything else is still being typed, or has no zone above it. */
const NAME = /^([\p{L}\p{N}_/-]+\.)+[\p{L}\p{N}_-]+\.?$/u;

/** Return the checkbox that offers to delegate the new zone *typed*, and whether it is checked. */
export function useDelegationOffer(typed: string) {
  const name = typed.trim();
  const [choice, setChoice] = useState<boolean>();
  const { value } = useLoad(async () => {
    const isAsked = NAME.test(name) && may("read", name);
    return { name, found: isAsked ? await get<Delegation>(pathOf(name)) : undefined };
  }, [name]);
  const found = value?.name === name ? value.found : undefined;
  if (!found?.parent || found.obstacle || !may("update", found.parent)) {
    return { isAccepted: false, field: null };
  }
  // A delegation that exists may lead to other servers, which are still in use.
  // Records that move take the parent's accounts along, which the user has to choose.
  const isAccepted = choice ?? (!found.name_servers?.length && !found.hidden);
  const field = (
    <div>
      <label>
        <input
          type="checkbox"
          checked={isAccepted}
          onChange={(event) => setChoice(event.currentTarget.checked)}
        />
        {texts.offer(found.parent)}
      </label>
      <small class="dim">
        {texts.offerMeans}{" "}
        {found.hidden ? `${texts.moves(found.hidden, found.parent)} ${texts.accessFollows}` : ""}
      </small>
    </div>
  );
  return { isAccepted, field };
}

/** Shows how the zone above delegates *zone*, if that zone is here too. */
export function ZoneDelegation({ zone }: { zone: string }) {
  const path = pathOf(zone);
  const loaded = useLoad(() => get<Delegation>(path), [zone], "changes");
  const { problems, isBusy, run } = useAction();
  const { parent, name_servers = [], managed, hidden, obstacle, fault } = loaded.value ?? {};
  if (!parent) return <Problems of={loaded.problems} />;
  const isDelegated = name_servers.length > 0;
  const put = (query: string, isManaged = true) =>
    ask<Changed>("PUT", `${path}?${query}`, { managed: isManaged });
  const delegate = async () => {
    const { change, isGuarded } = await preview((force) => put(`dry_run=true&force=${force}`));
    const replaced = isGuarded ? [texts.replaces(name_servers.join(", "))] : [];
    const lines = [...replaced, ...describe(change)];
    const question = { title: texts.sure(parent), lines, yes: texts.delegate };
    if (change.zones?.length && !(await isConfirmed({ ...question, isHarmless: !isGuarded }))) {
      return;
    }
    await put(`wait=all&force=${isGuarded}`);
    loaded.reload();
  };
  const release = async () => {
    await put("wait=all", false);
    loaded.reload();
  };
  const state = !isDelegated ? texts.missing : managed ? texts.managed : texts.byHand;
  const label = !isDelegated ? texts.delegate : managed ? texts.update : texts.manage;
  const mayChange = may("update", parent);
  return (
    <>
      <div class="card action">
        <p>
          {state(parent)} {fault ?? obstacle}{" "}
          {hidden && !obstacle ? texts.moves(hidden, parent) : ""}
        </p>
        {mayChange && may("apex", zone) && !obstacle && (!managed || fault || !!hidden) && (
          <button type="button" disabled={isBusy} onClick={() => run(delegate)}>
            {label}
          </button>
        )}
        {mayChange && managed && (
          <button type="button" disabled={isBusy} onClick={() => run(release)}>
            {texts.release}
          </button>
        )}
      </div>
      <Problems of={problems} />
    </>
  );
}
