// The names that are blocked or allowed one by one for a group of clients.
import { useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, type Group, isForAll, setName } from "../blocking";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Problems, useAction } from "./loading";
import { time } from "./revision";

const SHOWN_MAX = 20;

const words = texts.names;

export function BlockedNames({ of: group, onChanged }: { of: Group; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  const [filter, setFilter] = useState("");
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = new FormData(form, event.submitter);
    const names = String(given.get("names")).split(/[\s,]+/);
    const kind = given.get("kind") === "allow" ? "allow" : "block";
    void run(async () => {
      await setName(kind, names.filter(Boolean), Number(given.get("seconds")), group);
      form.reset();
      onChanged();
    });
  };
  const column = (kind: "blocked" | "allowed") => {
    const remove = (name: string) =>
      run(() => changeBlocking("remove", { [kind]: [name] }, group).then(onChanged));
    const entries = group[`${kind}_names`].filter(({ name }) =>
      name.toLowerCase().includes(filter),
    );
    return (
      <section class="card" aria-label={words[kind]}>
        <h3>{words[kind]}</h3>
        {!entries.length && <p class="dim">{words.none}</p>}
        <ul class="entries">
          {entries
            .slice(-SHOWN_MAX)
            .reverse()
            .map(({ name, until }) => (
              <li key={`${name} ${until}`}>
                <span>
                  {name} {until && <small>{t.until(time(Date.parse(until)))}</small>}
                </span>
                {may("settings") && (
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`${t.remove} ${name}`}
                    onClick={() => remove(name)}
                  >
                    ✕
                  </button>
                )}
              </li>
            ))}
        </ul>
        {entries.length > SHOWN_MAX && <p class="dim">{words.more(entries.length - SHOWN_MAX)}</p>}
      </section>
    );
  };
  const isLong = Math.max(group.blocked_names.length, group.allowed_names.length) > SHOWN_MAX;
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
            {Object.entries(words.durations).map(([seconds, label]) => (
              <option key={seconds} value={seconds}>
                {label}
              </option>
            ))}
          </select>
          {(["block", "allow"] as const).map((kind) => (
            <button key={kind} type="submit" name="kind" value={kind} disabled={isBusy}>
              {words[kind]}
            </button>
          ))}
        </form>
      )}
      <Problems of={problems} />
      {(isLong || filter) && (
        <input
          type="search"
          aria-label={words.filter}
          placeholder={words.filter}
          onInput={(event) => setFilter(event.currentTarget.value.trim().toLowerCase())}
        />
      )}
      <div class="name-columns">
        {column("blocked")}
        {column("allowed")}
      </div>
    </>
  );
}
