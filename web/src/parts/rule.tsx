// One blocking rule: where it comes from, and why it does not apply now.
import type { ComponentChildren } from "preact";
import {
  type Clients,
  type Group,
  isOwnRule,
  layerAt,
  linkOf,
  type Overview,
  type Rule,
  type Source,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { time } from "./revision";

const EXCEPTIONS_SHOWN = 3;

const words = texts.rules;

export const nameOfSource = ({ layer, name }: Source): string => words.sources[layer](name ?? "");

export const keyOfRule = ({ source, value, until, period }: Rule): string =>
  JSON.stringify([source, value, until, period]);

type Props = { of: Rule; group: Group };

type TitleProps = Props & { title: ComponentChildren; remark?: string | undefined };

/** A rule's title, with its end, its source and what lifts it. */
export function RuleTitle({ of: rule, group, title, remark }: TitleProps) {
  return (
    <div data-state={rule.state}>
      <span class="rule-title">{title}</span>{" "}
      {rule.until && <small>{t.until(time(Date.parse(rule.until)))}</small>}
      <RuleSource of={rule} group={group} />
      {remark && <small>{remark}</small>}
      <RuleState of={rule} />
    </div>
  );
}

/** The layer that has a rule, as a link if the rule is edited on another screen. */
export function RuleSource({ of: rule, group }: Props) {
  if (!group.device && isOwnRule(group, rule)) return null;
  const layer = layerAt(group, rule.source);
  const text = words.isFor((layer !== group && layer.device) || nameOfSource(rule.source));
  return (
    <small class="rule-source">{layer === group ? text : <a href={linkOf(layer)}>{text}</a>}</small>
  );
}

/** The pause, switch or exceptions that lift a rule, if any. */
export function RuleState({ of: rule }: { of: Rule }) {
  const { state, source, cause, exceptions, obstacle, off_until } = rule;
  const end = off_until && time(Date.parse(off_until));
  const sentences = exceptions
    .slice(0, EXCEPTIONS_SHOWN)
    .map(({ name, source }) => words.exception(name, nameOfSource(source)));
  if (exceptions.length > EXCEPTIONS_SHOWN)
    sentences.push(words.moreExceptions(exceptions.length - EXCEPTIONS_SHOWN));
  const isHidden =
    source.layer === "device" && cause?.layer === "device" && cause.name !== source.name;
  if (obstacle) sentences.unshift(words.obstacles[obstacle]);
  else if (isHidden) sentences.unshift(words.lifted(words.states.overridden, cause.name));
  else if (state !== "active" && state !== "waiting")
    sentences.unshift(words.lifted(words.states[state], cause && nameOfSource(cause), end));
  return sentences.length ? <p class="rule-state">{sentences.join(" ")}</p> : null;
}

type ChoiceProps = {
  of: Clients;
  all: Overview;
  isChecked: boolean;
  onChange: (isChecked: boolean) => void;
};

/** The choice to let a change for everybody or a view lift the rules of higher layers too. */
export function LiftOwnRules({ of: { view, device }, all, isChecked, onChange }: ChoiceProps) {
  const hasViews = !view && all.views.length > 0;
  if (device || !(hasViews || all.devices.length)) return null;
  return (
    <label class="lift-own-rules">
      <input
        type="checkbox"
        checked={isChecked}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
      {hasViews ? words.liftOfViews : words.liftOfDevices}
    </label>
  );
}
