// The services, such as YouTube, that are blocked for a group of clients.
import { useEffect, useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, type KnownServices, serviceName, useTicks } from "../blocking";
import {
  type Group,
  isForAll,
  isOwnRule,
  layerAt,
  type Overview,
  type Rule,
  rulesOf,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Dialog } from "./dialog";
import { EntryList } from "./entries";
import { Contents, type Loaded, Problems, useAction } from "./loading";
import { keyOfRule, RuleRow } from "./rule";

const LOADING_MS = 1500;

const words = texts.services;

type Props = { of: Group; all: Overview; services: Loaded<KnownServices>; onChanged: () => void };

export function Services(props: Props) {
  const { of: group, services, onChanged } = props;
  const { problems, run } = useAction();
  const [isPicking, setPicking] = useState(false);
  const nameOf = (id: string) => serviceName(id, services.value);
  const row = (rule: Rule) => {
    const { value: id, state, source } = rule;
    const isOff = state === "off";
    // Removing an inherited service exempts the group from it, and adding it ends the exemption.
    const isRemovable = isOwnRule(group, rule) && !isOff;
    const layer = isRemovable ? layerAt(group, source) : group;
    const turn = () =>
      run(() =>
        changeBlocking("services", { [isOff ? "add" : "remove"]: [id] }, layer).then(onChanged),
      );
    const text = isOff ? words.endExemption : words.exempt;
    return (
      <RuleRow key={keyOfRule(rule)} of={rule} group={group} title={nameOf(id)}>
        {may("settings") && (
          <div class="entry-actions">
            <button
              type="button"
              class="quiet"
              aria-label={isRemovable ? words.unblock(nameOf(id)) : `${text}: ${nameOf(id)}`}
              onClick={turn}
            >
              {isRemovable ? "✕" : text}
            </button>
          </div>
        )}
      </RuleRow>
    );
  };
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">{isForAll(group) ? words.means : words.meansInView}</p>
      <Problems of={problems} />
      <EntryList
        of={rulesOf(group, "service")}
        kind="blocked_service"
        textOf={({ value }) => `${value} ${nameOf(value)}`}
      >
        {row}
      </EntryList>
      {may("settings") && (
        <button type="button" onClick={() => setPicking(true)}>
          {words.open}
        </button>
      )}
      {isPicking && <Picker {...props} onClose={() => setPicking(false)} />}
    </>
  );
}

/** Each tick blocks or unblocks a service at once. */
function Picker(props: Props & { onClose: () => void }) {
  const { of: group, onChanged, onClose } = props;
  const blocked = rulesOf(group, "service").filter(({ state }) => state !== "off");
  const { isTicked, toggle, problems } = useTicks(
    blocked.map(({ value }) => value),
    (body) => changeBlocking("services", body, group).then(onChanged),
  );
  return (
    <Dialog title={words.open} onClose={onClose} isWide>
      <ServiceChoices of={props.services} isTicked={isTicked} onToggle={toggle} />
      <Problems of={problems} />
      <button type="button" class="main" onClick={onClose}>
        {texts.lists.done}
      </button>
    </Dialog>
  );
}

/** A checkbox for each service. */
export function ServiceChoices(props: {
  of: Loaded<KnownServices>;
  isTicked: (id: string) => boolean;
  onToggle: (id: string, isWanted: boolean) => void;
}) {
  const [filter, setFilter] = useState("");
  const choice = ({ id, name }: KnownServices["services"][number]) => {
    return (
      <label key={id}>
        <input
          type="checkbox"
          checked={props.isTicked(id)}
          onChange={(event) => props.onToggle(id, event.currentTarget.checked)}
        />
        {name}
      </label>
    );
  };
  return (
    <Contents of={props.of}>
      {(known) => {
        if (!known.services.length) return <Subscription of={known} reload={props.of.reload} />;
        const shown = known.services.filter(({ id, name }) =>
          `${id} ${name}`.toLowerCase().includes(filter),
        );
        return (
          <div class="service-choices">
            <input
              type="search"
              aria-label={words.filter}
              placeholder={words.filter}
              onInput={(event) => setFilter(event.currentTarget.value.trim().toLowerCase())}
              onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}
            />
            <div>{shown.length ? shown.map(choice) : <p class="dim">{words.noMatch}</p>}</div>
          </div>
        );
      }}
    </Contents>
  );
}

/** Offers to download the definitions of services, and waits for them. */
function Subscription({ of: known, reload }: { of: KnownServices; reload: () => void }) {
  const { url, is_subscribed, problem_summary: problem } = known;
  const { problems, isBusy, run } = useAction();
  useEffect(() => {
    if (!is_subscribed) return;
    const timer = setInterval(reload, LOADING_MS);
    return () => clearInterval(timer);
  }, [is_subscribed]);
  const subscribe = () => run(() => changeBlocking("services/source", { url }).then(reload));
  const retry = () => run(() => changeBlocking("lists/update", { lists: [url] }));
  return (
    <div class="service-choices">
      <p class="dim">{words.source(url)}</p>
      <Problems of={problem ? [{ detail: words.failed(problem) }, ...problems] : problems} />
      {!is_subscribed && (
        <button type="button" disabled={isBusy} onClick={subscribe}>
          {words.subscribe}
        </button>
      )}
      {is_subscribed && !problem && <p role="status">{t.loading}</p>}
      {is_subscribed && problem && may("resolver") && (
        <button type="button" disabled={isBusy} onClick={retry}>
          {words.retry}
        </button>
      )}
    </div>
  );
}
