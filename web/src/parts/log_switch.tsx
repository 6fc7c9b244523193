// The switch of the cluster's query log, with its limits and privacy choices.
import { get, type Setting } from "../api";
import type { components } from "../openapi";
import { settingLink } from "../route";
import { change } from "../settings";
import { texts } from "../texts/query_log";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

const SWITCH = "logging.keep_queries";
const CHOICES = ["only_blocked", "without_clients"] as const;

export type Privacy = components["schemas"]["LogPrivacy"];

/** Says what the lists nearby lack because of the privacy choices. */
export function PrivacyNote({ of: privacy }: { of: Privacy | undefined }) {
  const notes = CHOICES.filter((each) => privacy?.[each]).map((each) => texts.privacy[each].note);
  return notes.length ? <p class="dim privacy-note">{notes.join(" ")}</p> : null;
}

export function LogSwitch({ onChanged }: { onChanged: () => void }) {
  const found = useLoad(() => get<{ settings: Setting[] }>("/v1/settings"), [], "changes");
  const { problems, isBusy, run } = useAction();
  const setting = (name: string) => found.value?.settings.find((each) => each.name === name);
  const limit = (name: string) => Number(setting(`logging.query_log_${name}`)?.value);
  const isOn = Boolean(setting(SWITCH)?.value);
  const turn = async () => {
    const question = { title: texts.deleteSure, lines: [texts.deleteMeans], yes: texts.delete };
    if (isOn && !(await isConfirmed(question))) return;
    await change(SWITCH, isOn, !isOn).finally(found.reload);
    onChanged();
  };
  const choice = (key: (typeof CHOICES)[number]) => {
    const [name, words] = [`logging.${key}`, texts.privacy[key]];
    const isChosen = Boolean(setting(name)?.value);
    const choose = async () => {
      const question = { title: words.sure, lines: [words.means], yes: texts.restrict };
      if (!isChosen && !(await isConfirmed(question))) return;
      await change(name, isChosen, !isChosen).finally(found.reload);
      onChanged();
    };
    return (
      <label key={key}>
        <input
          type="checkbox"
          checked={isChosen}
          disabled={isBusy || !found.value}
          onChange={() => run(choose)}
        />
        {words.label}
        {setting(name)?.overridden && <span class="warning">{texts.overridden}</span>}
      </label>
    );
  };
  return (
    <div class="log-switch">
      <div class="tools">
        <label>
          <input
            type="checkbox"
            role="switch"
            checked={isOn}
            aria-checked={isOn}
            disabled={isBusy || !found.value}
            onChange={() => run(turn)}
          />
          {texts.keep}
        </label>
        {isOn && (
          <>
            <span class="dim">{texts.limits(limit("days"), limit("mib"))}</span>
            <a href={settingLink("logging.query_log_")}>{texts.changeLimits}</a>
            <a href={settingLink("logging.ignored_")}>{texts.leaveOut}</a>
          </>
        )}
        {setting(SWITCH)?.overridden && <span class="warning">{texts.overridden}</span>}
        {CHOICES.map(choice)}
      </div>
      <Problems of={[...found.problems, ...problems]} />
    </div>
  );
}
