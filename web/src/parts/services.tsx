// The services, such as YouTube, that are blocked for a group of clients.
import { useEffect, useState } from "preact/hooks";
import { may } from "../api";
import {
  changeBlocking,
  type Group,
  isForAll,
  type KnownServices,
  type Overview,
  serviceName,
  useTicks,
} from "../blocking";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Dialog } from "./dialog";
import { Contents, type Loaded, Problems, useAction } from "./loading";

const LOADING_MS = 1500;

const words = texts.services;

type Props = { of: Group; all: Overview; services: Loaded<KnownServices>; onChanged: () => void };

export function Services(props: Props) {
  const { of: group, all, services, onChanged } = props;
  const { problems, run } = useAction();
  const [isPicking, setPicking] = useState(false);
  const nameOf = (id: string) => serviceName(id, services.value);
  const remove = (id: string) =>
    run(() => changeBlocking("services", { remove: [id] }, group).then(onChanged));
  const inherited = isForAll(group) ? [] : all.everybody.blocked_services;
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">
        {isForAll(group) ? words.means : words.meansInView}{" "}
        {inherited.length > 0 && words.inherited(inherited.map(nameOf))}
      </p>
      <Problems of={problems} />
      {group.blocked_services.length > 0 && (
        <ul class="entries blocked-services">
          {group.blocked_services.map((id) => (
            <li key={id}>
              {nameOf(id)}
              {may("settings") && (
                <button
                  type="button"
                  class="quiet"
                  aria-label={words.unblock(nameOf(id))}
                  onClick={() => remove(id)}
                >
                  ✕
                </button>
              )}
            </li>
          ))}
        </ul>
      )}
      {may("settings") && (
        <button type="button" onClick={() => setPicking(true)}>
          {words.open}
        </button>
      )}
      {isPicking && <Picker {...props} inherited={inherited} onClose={() => setPicking(false)} />}
    </>
  );
}

/** Each tick blocks or unblocks a service at once. */
function Picker(props: Props & { inherited: string[]; onClose: () => void }) {
  const { of: group, onChanged, onClose } = props;
  const { isTicked, toggle, problems } = useTicks(group.blocked_services, (body) =>
    changeBlocking("services", body, group).then(onChanged),
  );
  return (
    <Dialog title={words.open} onClose={onClose} isWide>
      <ServiceChoices
        of={props.services}
        inherited={props.inherited}
        isTicked={isTicked}
        onToggle={toggle}
      />
      <Problems of={problems} />
      <button type="button" class="main" onClick={onClose}>
        {texts.lists.done}
      </button>
    </Dialog>
  );
}

/** A checkbox for each service. The *inherited* ones are blocked for all clients. */
export function ServiceChoices(props: {
  of: Loaded<KnownServices>;
  inherited?: string[];
  isTicked: (id: string) => boolean;
  onToggle: (id: string, isWanted: boolean) => void;
}) {
  const [filter, setFilter] = useState("");
  const choice = ({ id, name }: KnownServices["services"][number]) => {
    const isInherited = !props.isTicked(id) && Boolean(props.inherited?.includes(id));
    return (
      <label key={id}>
        <input
          type="checkbox"
          checked={isInherited || props.isTicked(id)}
          disabled={isInherited}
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
