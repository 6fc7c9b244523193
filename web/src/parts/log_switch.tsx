// The switch of the cluster's query log, with its limits.
import { get, type Setting } from "../api";
import { settingLink } from "../route";
import { change } from "../settings";
import { texts } from "../texts/query_log";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

const SWITCH = "logging.keep_queries";

export function LogSwitch({ onChanged }: { onChanged: () => void }) {
  const found = useLoad(() => get<{ settings: Setting[] }>("/v1/settings"), []);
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
      </div>
      <Problems of={[...found.problems, ...problems]} />
    </div>
  );
}
