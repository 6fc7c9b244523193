// The names that are blocked or allowed one by one for a group of clients.
import { useState } from "preact/hooks";
import { ApiError } from "../api";
import { changeBlocking, isEverything, ownRules, withHosts } from "../blocking";
import { shownName } from "../reading";
import {
  type Group,
  isForAll,
  isOwnRule,
  layerAt,
  layersOf,
  type Overview,
  type Rule,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { EntryList, usualActions } from "./entries";
import { Field, FormDialog, textOf } from "./form_dialog";
import { wordsOf } from "./routes";
import { keyOfRule, LiftOwnRules, RuleTitle } from "./rule";
import { durationOf, HowLong } from "./temporary";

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

const kindOf = ({ kind }: Rule) => (kind === "allowed_name" ? "allowed" : "blocked");

export function BlockedNames(props: Props) {
  const { of: group, onChanged } = props;
  const kinds = ["allowed_name", "blocked_name"];
  const newest = group.rules.filter(({ kind }) => kinds.includes(kind)).reverse();
  const entries = layersOf(group).flatMap((layer) =>
    newest.filter(({ source }) => layerAt(group, source) === layer),
  );
  const remove = (rule: Rule) => {
    const body = { [kindOf(rule)]: [rule.value], until: rule.until ?? "never" };
    return changeBlocking("remove", body, layerAt(group, rule.source)).then(onChanged);
  };
  const site = (rule: Rule) => (
    <RuleTitle
      of={rule}
      group={group}
      title={isEverything(rule.value) ? words.everything : shownName(rule.value)}
      remark={reachOf(rule, props)}
    />
  );
  const badge = (rule: Rule) => (
    <span class={`badge ${kindOf(rule) === "allowed" ? "come" : "gone"}`}>
      {words[kindOf(rule)]}
    </span>
  );
  return (
    <EntryList
      title={words.title}
      help={isForAll(group) ? words.means : words.meansInView}
      of={entries}
      empty={words.none}
      columns={[
        { head: words.site, cell: site },
        { head: words.rule, cell: badge },
      ]}
      labelOf={({ value }) => value}
      keyOf={(rule) => rule.kind + keyOfRule(rule)}
      textOf={(rule) => `${rule.value} ${words[kindOf(rule)]}`}
      linkedBy={kinds}
      actionsOf={(rule, edit) =>
        isOwnRule(group, rule) ? usualActions(edit, () => remove(rule), rule.value) : []
      }
      add={words.add}
      dialog={(rule, onClose) => <Editor {...props} rule={rule} onClose={onClose} />}
    />
  );
}

/** Allows or blocks names, or replaces the *rule* in one change. */
function Editor(props: Props & { rule: Rule | undefined; onClose: () => void }) {
  const { of: group, rule } = props;
  const layer = rule ? layerAt(group, rule.source) : group;
  const isAllowed = rule?.kind === "allowed_name";
  const [liftsOwnRules, setLifting] = useState(isAllowed && !keepsOwnRules(group, rule));
  const save = async (fields: FormData) => {
    if (fields.has("undecided")) throw new ApiError(400, [{ detail: words.choose }]);
    const name = withHosts(textOf(fields, "name"));
    const body = {
      names: rule ? [name] : wordsOf(name),
      duration_s: await durationOf(fields),
      ...(rule && { replaces: rule.value, replaces_until: rule.until ?? "never" }),
      ...ownRules(layer, liftsOwnRules),
    };
    await changeBlocking(isAllowed || fields.has("allow") ? "allow" : "block", body, layer);
    props.onChanged();
  };
  const allow = (
    <button type="submit" class="main" name="allow">
      {words.allow}
    </button>
  );
  return (
    <FormDialog
      title={rule ? `${t.edit} ${rule.value}` : words.addTitle}
      submit={rule ? t.save : words.block}
      buttons={!rule && allow}
      onSubmit={save}
      fieldOf={() => "name"}
      onClose={props.onClose}
    >
      <Field
        name="name"
        label={words.name}
        value={rule?.value}
        placeholder="shop.example"
        required
      />
      {/* Enter presses the first button of a form, and must not choose for the user. */}
      {!rule && (
        <button type="submit" name="undecided" class="only-read" tabIndex={-1} aria-hidden />
      )}
      <HowLong end={rule?.until} mayLast />
      <LiftOwnRules of={layer} all={props.all} isChecked={liftsOwnRules} onChange={setLifting} />
    </FormDialog>
  );
}
