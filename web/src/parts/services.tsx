// The services, such as YouTube, that are blocked for a group of clients.
import { useEffect, useRef, useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, type KnownServices, serviceName } from "../blocking";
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
import { keyOfRule, RuleTitle } from "./rule";
import { durationOf, HowLong, useTimed } from "./temporary";

const LOADING_MS = 1500;

const words = texts.services;

type Props = { of: Group; all: Overview; services: Loaded<KnownServices>; onChanged: () => void };

export function Services(props: Props) {
  const { of: group, services, onChanged } = props;
  const nameOf = ({ value }: Rule) => serviceName(value, services.value);
  const turning = (rule: Rule) => {
    const isOff = rule.state === "off";
    if (rule.off_until) return undefined; // It ends among the temporary rules.
    // Removing an inherited service exempts the group from it, and adding it ends the exemption.
    const isRemovable = isOwnRule(group, rule) && !isOff;
    const layer = isRemovable ? layerAt(group, rule.source) : group;
    const body = { [isOff ? "add" : "remove"]: [rule.value] };
    const label = isOff ? words.endExemption : isRemovable ? words.unblock : words.exempt;
    return { label, run: () => changeBlocking("services", body, layer).then(onChanged) };
  };
  const { dialog, open } = useTimed(onChanged);
  const forAWhile = (rule: Rule) => {
    const isOff = rule.state === "off" && !rule.off_until;
    const label = isOff ? texts.temporary.block : texts.temporary.allow;
    const run = (duration_s: number | null) =>
      changeBlocking("services", { [isOff ? "add" : "remove"]: [rule.value], duration_s }, group);
    return { label, run: () => open({ title: `${label}: ${nameOf(rule)}`, run }) };
  };
  const title = (rule: Rule) => <RuleTitle of={rule} group={group} title={nameOf(rule)} />;
  return (
    <>
      <EntryList
        title={words.title}
        help={isForAll(group) ? words.means : words.meansInView}
        of={rulesOf(group, "service")}
        empty={words.none}
        columns={[{ head: words.service, cell: title }]}
        labelOf={nameOf}
        keyOf={keyOfRule}
        textOf={(rule) => `${rule.value} ${nameOf(rule)}`}
        linkedBy={["blocked_service"]}
        actionsOf={(rule) => (may("settings") ? [turning(rule), forAWhile(rule)] : [])}
        add={words.open}
        dialog={(_, onClose) => <Picker {...props} onClose={onClose} />}
      />
      {dialog}
    </>
  );
}

/** Each tick blocks or unblocks a service at once, for the chosen time. */
function Picker(props: Props & { onClose: () => void }) {
  const { of: group, onChanged, onClose } = props;
  const blocked = rulesOf(group, "service").filter(({ state }) => state !== "off");
  const { problems, run } = useAction();
  const form = useRef<HTMLFormElement>(null);
  // A tick shows before it is saved.
  const [ticks, setTicks] = useState<Record<string, boolean>>({});
  const isTicked = (id: string) => ticks[id] ?? blocked.some(({ value }) => value === id);
  const toggle = (id: string, isWanted: boolean) =>
    form.current?.reportValidity() &&
    run(async () => {
      setTicks((before) => ({ ...before, [id]: isWanted }));
      try {
        const duration_s = await durationOf(new FormData(form.current ?? undefined));
        await changeBlocking(
          "services",
          { [isWanted ? "add" : "remove"]: [id], duration_s },
          group,
        );
        onChanged();
      } catch (error) {
        setTicks((before) => ({ ...before, [id]: !isWanted }));
        throw error;
      }
    });
  return (
    <Dialog title={words.open} onClose={onClose} isWide>
      <form ref={form} onSubmit={(event) => event.preventDefault()}>
        <HowLong mayLast />
      </form>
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
