// The switch against AAAA answers, for a group of clients or for some domains.
import { useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, inheritedLabel } from "../blocking";
import { type Group, isForAll, isOwnRule, layerAt, rulesOf } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Problems, useAction } from "./loading";
import { wordsOf } from "./routes";
import { keyOfRule, RuleRow } from "./rule";

const words = texts.aaaa;

export function AaaaFilter({ of: group, onChanged }: { of: Group; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  const inherited = group.below.find(({ filter_aaaa }) => filter_aaaa !== null);
  const domains = rulesOf(group, "aaaa_filter").filter(({ value }) => value);
  const [wasInUse] = useState((group.filter_aaaa ?? inherited?.filter_aaaa) || domains.length > 0);
  const choose = (choice: string) => {
    const enabled = choice ? choice === "true" : null;
    return run(() => changeBlocking("filter-aaaa", { enabled }, group).then(onChanged));
  };
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const text = String(new FormData(form).get("domains"));
    // Without names, the request would switch the filter on for all domains.
    const names = wordsOf(text).length ? wordsOf(text) : [text];
    void run(async () => {
      await changeBlocking("filter-aaaa", { enabled: true, names }, group);
      form.reset();
      onChanged();
    });
  };
  const remove = ({ value, source }: (typeof domains)[number]) =>
    run(async () => {
      await changeBlocking(
        "filter-aaaa",
        { enabled: false, names: [value] },
        layerAt(group, source),
      );
      onChanged();
    });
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
      {may("settings") && (
        <form class="row-form" onSubmit={add}>
          <label>
            {words.domains}
            <input name="domains" required placeholder="video.example" autocapitalize="none" />
          </label>
          <button type="submit" disabled={isBusy}>
            {words.add}
          </button>
        </form>
      )}
      <Problems of={problems} />
      <ul class="entry-list">
        {domains.map((rule) => (
          <RuleRow key={keyOfRule(rule)} of={rule} group={group} title={rule.value}>
            {may("settings") && isOwnRule(group, rule) && (
              <button
                type="button"
                class="quiet"
                aria-label={`${t.remove} ${rule.value}`}
                onClick={() => remove(rule)}
              >
                ✕
              </button>
            )}
          </RuleRow>
        ))}
      </ul>
    </details>
  );
}
