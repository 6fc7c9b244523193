// The names that are blocked or allowed one by one for a group of clients.
import { useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, loadOverview, ownRules, setName } from "../blocking";
import {
  type Group,
  isForAll,
  isOwnRule,
  layerAt,
  layersOf,
  type Overview,
  type Rule,
  rulesOf,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Dialog } from "./dialog";
import { EntryActions, EntryList } from "./entries";
import { Problems, useAction } from "./loading";
import { time } from "./revision";
import { keyOfRule, LiftOwnRules, RuleRow } from "./rule";

const words = texts.names;

type Props = { of: Group; all: Overview; onChanged: () => void };

/** Return whether *rule* is an exception that leaves the rules of higher layers in force. */
const keepsOwnRules = (group: Group, { kind, value, until, source }: Rule): boolean =>
  kind === "allowed_name" &&
  layerAt(group, source).allowed_names.some(
    (each) => each.name === value && each.until === until && each.keep_own_rules,
  );

/** Return how an exception treats the rules of higher layers, if there are any. */
function reachOf(rule: Rule, { of: group, all }: Props): string | undefined {
  if (rule.kind !== "allowed_name" || rule.source.layer === "device") return undefined;
  const hasViews = rule.source.layer === "everybody" && all.views.length > 0;
  if (!hasViews && !all.devices.length) return undefined;
  return keepsOwnRules(group, rule) ? words.keepsOwnRules(hasViews) : words.liftsOwnRules;
}

export function BlockedNames(props: Props) {
  const { of: group, all, onChanged } = props;
  const { problems, isBusy, run } = useAction();
  const [edited, setEdited] = useState<Rule>();
  const [liftsOwnRules, setLifting] = useState(false);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = new FormData(form, event.submitter);
    const names = String(given.get("names")).split(/[\s,]+/);
    const kind = given.get("kind") === "allow" ? "allow" : "block";
    void run(async () => {
      await setName(
        kind,
        names.filter(Boolean),
        Number(given.get("seconds")),
        group,
        liftsOwnRules,
      );
      form.reset();
      setLifting(false);
      onChanged();
    });
  };
  const column = (kind: "blocked" | "allowed") => {
    const remove = ({ value, until, source }: Rule) =>
      run(async () => {
        await changeBlocking(
          "remove",
          { [kind]: [value], until: until ?? "never" },
          layerAt(group, source),
        );
        onChanged();
      });
    const newest = rulesOf(group, `${kind}_name`).reverse();
    const entries = layersOf(group).flatMap((layer) =>
      newest.filter(({ source }) => layerAt(group, source) === layer),
    );
    return (
      <section class="card" aria-label={words[kind]}>
        <h3>{words[kind]}</h3>
        {!entries.length && <p class="dim">{words.none}</p>}
        <EntryList of={entries} kind={`${kind}_name`} textOf={({ value }) => value}>
          {(rule) => (
            <RuleRow
              key={keyOfRule(rule)}
              of={rule}
              group={group}
              title={rule.value}
              remark={reachOf(rule, props)}
            >
              {isOwnRule(group, rule) && (
                <EntryActions
                  label={rule.value}
                  historyName={rule.value}
                  onEdit={() => setEdited(rule)}
                  onRemove={() => remove(rule)}
                />
              )}
            </RuleRow>
          )}
        </EntryList>
      </section>
    );
  };
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">{isForAll(group) ? words.means : words.meansInView}</p>
      {may("settings") && (
        <form class="row-form" onSubmit={submit}>
          <label>
            {words.name}
            <input name="names" required placeholder="shop.example" autocapitalize="none" />
          </label>
          <select name="seconds" aria-label={words.howLong}>
            <Durations />
          </select>
          <LiftOwnRules of={group} all={all} isChecked={liftsOwnRules} onChange={setLifting} />
          {(["block", "allow"] as const).map((kind) => (
            <button key={kind} type="submit" name="kind" value={kind} disabled={isBusy}>
              {words[kind]}
            </button>
          ))}
        </form>
      )}
      <Problems of={problems} />
      {edited && <NameEditor {...props} rule={edited} onClose={() => setEdited(undefined)} />}
      <div class="name-columns">
        {column("blocked")}
        {column("allowed")}
      </div>
    </>
  );
}

function Durations() {
  return (
    <>
      {Object.entries(words.durations).map(([seconds, label]) => (
        <option key={seconds} value={seconds}>
          {label}
        </option>
      ))}
    </>
  );
}

/** Replaces an entry in one change. */
function NameEditor({
  of: group,
  all,
  rule,
  onChanged,
  onClose,
}: Props & { rule: Rule; onClose: () => void }) {
  const { value, until } = rule;
  const { problems, isBusy, run } = useAction();
  const layer = layerAt(group, rule.source);
  const isAllowed = rule.kind === "allowed_name";
  const [liftsOwnRules, setLifting] = useState(isAllowed && !keepsOwnRules(group, rule));
  const secondsLeft = async (end: string) => {
    // The node's clock decides, which may differ from that of this computer.
    const { now } = await loadOverview();
    return Math.max(Math.floor((Date.parse(end) - Date.parse(now)) / 1000) - 1, 1);
  };
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.target as HTMLFormElement);
    const chosen = given.get("seconds");
    void run(async () => {
      const seconds = until && !chosen ? await secondsLeft(until) : Number(chosen);
      const body = {
        names: [String(given.get("name"))],
        duration_s: seconds || null,
        replaces: value,
        replaces_until: until ?? "never",
        ...ownRules(layer, liftsOwnRules),
      };
      await changeBlocking(isAllowed ? "allow" : "block", body, layer);
      onChanged();
      onClose();
    });
  };
  return (
    <Dialog title={`${t.edit} ${value}`} onClose={onClose}>
      <form onSubmit={save}>
        <label>
          {words.name}
          <input name="name" required defaultValue={value} autocapitalize="none" />
        </label>
        <label>
          {words.howLong}
          <select name="seconds">
            {until && <option value="">{t.until(time(Date.parse(until)))}</option>}
            <Durations />
          </select>
        </label>
        <LiftOwnRules of={layer} all={all} isChecked={liftsOwnRules} onChange={setLifting} />
        <Problems of={problems} />
        <button type="submit" class="main" disabled={isBusy}>
          {t.save}
        </button>
      </form>
    </Dialog>
  );
}
