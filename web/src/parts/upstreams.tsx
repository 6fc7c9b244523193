// Where the resolver asks: the mode, upstreams and routes, which can be tried before they are saved.
import { useEffect, useState } from "preact/hooks";
import { ask, get, may, type Setting, type TriedServers } from "../api";
import { saveEdit } from "../edits";
import { changeList, readLists, requireEntry, saveSettings } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import type { Route } from "../views";
import { Checkbox, Field } from "./form_dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { replaced, Routes, Trials, wordsOf } from "./routes";

type Values = { mode: string; upstreams: string[]; reserve_upstreams: string[]; upstream_tls: boolean; fallback: boolean };
type Key = keyof Values;
const KEYS: Key[] = ["mode", "upstreams", "reserve_upstreams", "upstream_tls", "fallback"];

async function load() {
  const { settings } = await get<{ settings: Setting[] }>("/v1/settings");
  const find = (key: string) => settings.find(({ name }) => name === `recursion.${key}`);
  const values = Object.fromEntries(KEYS.map((key) => [key, find(key)?.value])) as Values;
  return { values, routes: (find("routes")?.value ?? []) as Route[], fixed: [...KEYS, "routes"].filter((key) => find(key)?.overridden) };
}

const ROUTES = "recursion.routes";
const LABELS = { mode: t.upstreams.mode, upstreams: t.upstreams.title, upstream_tls: t.upstreams.tls, fallback: t.upstreams.fallback };

const withDefaults = (route: Route): Route => ({ kind: "forward", tls: false, servers: [], ...route });

function saveRoute(before: Route | undefined, after?: Route): Promise<void> {
  if (!before || !after) return changeList<Route>(ROUTES, (now) => replaced(now, before, after));
  return saveEdit({
    what: editTexts.what.route(before.suffix),
    seen: withDefaults(before),
    typed: after,
    load: async () => (await readLists<Route>(ROUTES))[0]?.find(({ suffix }) => suffix === before.suffix),
    fieldsOf: withDefaults,
    save: (route, stored) =>
      changeList<Route>(ROUTES, (now) => {
        requireEntry(now, stored);
        return replaced(now, stored, route);
      }),
  });
}

export function Upstreams() {
  const found = useLoad(load, [], "changes");
  const [isSaved, setSaved] = useState(false);
  // The form follows the node only until the user types.
  const [values, setValues] = useState<Values>();
  const [isEdited, setEdited] = useState(false);
  useEffect(() => void (isEdited || setValues(found.value?.values)), [found.value]);
  const note = async (isNow: boolean) => {
    if (isNow) setValues((await load()).values);
    setEdited(!isNow);
    setSaved(isNow);
  };
  const changeRoute = (before: Route | undefined, after?: Route) => saveRoute(before, after).finally(found.reload);
  return (
    <>
      <section>
        <h2>{t.upstreams.title}</h2>
        <Contents of={found}>{(value) => <Fields key={JSON.stringify(values ?? value.values)} {...value} values={values ?? value.values} isSaved={isSaved} note={note} />}</Contents>
      </section>
      {found.value && <Routes of={found.value.routes} onChange={changeRoute} isGeneral />}
    </>
  );
}

function Fields({ values, routes, fixed, isSaved, note }: { values: Values; routes: Route[]; fixed: string[]; isSaved: boolean; note: (isSaved: boolean) => Promise<void> }) {
  const [mode, setMode] = useState(values.mode);
  const [tried, setTried] = useState<TriedServers>();
  const { problems, isBusy, run } = useAction();
  const hasUpstreams = mode !== "recursive";
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const edited = { ...values, mode };
    if (hasUpstreams) Object.assign(edited, { upstreams: wordsOf(String(form.get("upstreams"))), reserve_upstreams: wordsOf(String(form.get("reserve"))), upstream_tls: form.has("tls"), fallback: form.has("fallback") });
    else if (mode !== values.mode && !fixed.includes("upstreams")) Object.assign(edited, { upstreams: [], reserve_upstreams: [] }); // The node warns of unused ones.
    const { upstreams, reserve_upstreams, upstream_tls } = edited;
    const tryThem = async () => {
      setTried(undefined);
      setTried(await ask<TriedServers>("POST", "/v1/resolver/trials", { upstreams: hasUpstreams ? [...upstreams, ...reserve_upstreams] : [], upstream_tls, routes }));
    };
    const save = async () => {
      await saveSettings({ what: editTexts.what.upstreams, labels: LABELS, seen: values, typed: edited }, "recursion.");
      await note(true);
    };
    void run(event.submitter?.id === "try" ? tryThem : save);
  };
  const forget = () => {
    setTried(undefined);
    void note(false);
  };
  return (
    <form class="card upstreams" onSubmit={submit} onInput={forget}>
      {fixed.length > 0 && <p class="warning">{t.upstreams.fixed(fixed.map((key) => `recursion.${key}`).join(", "))}</p>}
      <fieldset disabled={!may("settings")}>
        <Field name="mode" label={t.upstreams.mode} value={mode} options={Object.entries(t.upstreams.modes)} onChange={setMode} />
        <div class="whole" hidden={!hasUpstreams}>
          <Field name="upstreams" label={t.upstreams.list} rows={3} placeholder={t.upstreams.hint} value={values.upstreams.join("\n")} />
          <Field name="reserve" label={t.upstreams.reserve} rows={2} placeholder={t.upstreams.perLine} value={values.reserve_upstreams.join("\n")} />
          <Checkbox name="tls" label={t.upstreams.tls} isChecked={values.upstream_tls} />
          <Checkbox name="fallback" label={t.upstreams.fallback} isChecked={values.fallback} />
        </div>
      </fieldset>
      <Problems of={problems} />
      {tried && <Trials of={tried} />}
      {may("settings") && (
        <div class="tools">
          <button id="try" disabled={isBusy}>{t.upstreams.try}</button>
          <button class="main" disabled={isBusy}>{t.save}</button>
          {isSaved && <span role="status">{t.upstreams.saved}</span>}
        </div>
      )}
    </form>
  );
}
