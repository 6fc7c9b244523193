// The switch against AAAA answers, for a group of clients or for some domains.
import { useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, inheritedLabel, withHosts } from "../blocking";
import { type Group, isForAll, isOwnRule, layerAt, type Rule, rulesOf } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { EntryList } from "./entries";
import { Field, FormDialog, textOf } from "./form_dialog";
import { Problems, useAction } from "./loading";
import { wordsOf } from "./routes";
import { keyOfRule, RuleTitle } from "./rule";

const words = texts.aaaa;

export function AaaaFilter({ of: group, onChanged }: { of: Group; onChanged: () => void }) {
  const { problems, run } = useAction();
  const inherited = group.below.find(({ filter_aaaa }) => filter_aaaa !== null);
  const domains = rulesOf(group, "aaaa_filter").filter(({ value }) => value);
  const [wasInUse] = useState((group.filter_aaaa ?? inherited?.filter_aaaa) || domains.length > 0);
  const choose = (choice: string) => {
    const enabled = choice ? choice === "true" : null;
    return run(() => changeBlocking("filter-aaaa", { enabled }, group).then(onChanged));
  };
  const add = (fields: FormData) => {
    const text = withHosts(textOf(fields, "domains"));
    // Without names, the request would switch the filter on for all domains.
    const names = wordsOf(text).length ? wordsOf(text) : [text];
    return changeBlocking("filter-aaaa", { enabled: true, names }, group).then(onChanged);
  };
  const remove = ({ value, source }: Rule) => {
    const body = { enabled: false, names: [value] };
    return changeBlocking("filter-aaaa", body, layerAt(group, source)).then(onChanged);
  };
  return (
    <details class="aaaa-filter" open={wasInUse}>
      <summary>{words.title}</summary>
      <p class="dim">{words.means}</p>
      <div class="switches">
        <label>
          {words.all}
          <select
            value={String(group.filter_aaaa ?? "")}
            disabled={!may("settings")}
            onChange={(event) => choose(event.currentTarget.value)}
          >
            {!isForAll(group) && (
              <option value="">
                {inheritedLabel(inherited, inherited?.filter_aaaa ? words.on : words.off)}
              </option>
            )}
            <option value="false">{words.off}</option>
            <option value="true">{words.on}</option>
          </select>
        </label>
      </div>
      <Problems of={problems} />
      <EntryList
        title={words.domains}
        of={domains}
        columns={[
          {
            head: words.domain,
            cell: (rule) => <RuleTitle of={rule} group={group} title={rule.value} />,
          },
        ]}
        labelOf={({ value }) => value}
        keyOf={keyOfRule}
        actionsOf={(rule) => [
          may("settings") &&
            isOwnRule(group, rule) && {
              label: t.remove,
              isDangerous: true,
              run: () => remove(rule),
            },
        ]}
        add={words.add}
        dialog={(_, onClose) => (
          <FormDialog title={words.add} onSubmit={add} fieldOf={() => "domains"} onClose={onClose}>
            <Field name="domains" label={words.domain} placeholder="video.example" required />
          </FormDialog>
        )}
      />
    </details>
  );
}
