// The views in their order, and which of them an address has.
import { useState } from "preact/hooks";
import { ask, get, may, type Changed, type Explained, type KnownView, type Setting } from "../api";
import { Devices } from "../parts/device";
import { Contents, Empty, Problems, useAction, useLoad } from "../parts/loading";
import { RowMenu } from "../parts/menu";
import { isConfirmed } from "../parts/question";
import { time } from "../parts/revision";
import { SettingWarnings } from "../parts/setting_warnings";
import { ViewEditor } from "../parts/view_editor";
import { describe, preview } from "../preview";
import { nameOf } from "../reading";
import { link } from "../route";
import { LISTS } from "../settings";
import { t } from "../texts";
import { changeViews, knownViews, listViews, locate, placed, VIEWS, type View } from "../views";
import { listTitle } from "../wording";

async function load() {
  const [{ settings }, known] = await Promise.all([get<{ settings: Setting[] }>("/v1/settings"), listViews()]);
  const [views, lists] = [VIEWS, LISTS].map((name) => settings.find((setting) => setting.name === name));
  return { known, views: (views?.value ?? []) as View[], lists: (lists?.value ?? []) as string[], isFixed: views?.overridden };
}

export function Views() {
  const found = useLoad(load, [knownViews.value]);
  // Null stands for a new view.
  const [edited, setEdited] = useState<View | null>();
  const { problems, run } = useAction();
  const mayEdit = may("settings") && found.value && !found.value.isFixed;
  const change = async (edit: (views: View[]) => View[]) => {
    await changeViews(edit);
    found.reload();
  };
  const raise = (name: string) =>
    run(() =>
      change((now) => {
        const at = now.findIndex((view) => view.name === name);
        return at > 0 ? placed(now.toSpliced(at, 1), now[at]!, now[at - 1]!.name) : now;
      }),
    );
  const remove = (name: string) =>
    run(async () => {
      if (await isConfirmed({ title: t.views.removeSure(name), lines: [t.views.removeMeans], yes: t.remove })) await change((now) => now.filter((view) => view.name !== name));
    });
  const clear = (name: string) =>
    run(async () => {
      const path = `/v1/views/${name}/records`;
      const tried = await preview((force) => ask<Changed>("DELETE", `${path}?dry_run=true&force=${force}`));
      if (await isConfirmed({ title: t.views.clearSure(name), lines: describe(tried.change), yes: t.remove })) await ask("DELETE", `${path}?force=${tried.isGuarded}`);
      found.reload();
    });
  return (
    <section class="screen scroll">
      <header>
        <h1>{t.screens.views}</h1>
        {mayEdit && <button class="main" onClick={() => setEdited(null)}>{t.views.new}</button>}
      </header>
      <p class="dim">{t.views.help}</p>
      <SettingWarnings screen="views" />
      <Problems of={problems.map((problem) => locate(problem))} />
      <Contents of={found}>
        {({ views, known, lists, isFixed }) => (
          <>
            {isFixed && <p class="badge">{t.settings.overridden}</p>}
            {!views.length && !known.length && <Empty>{t.views.empty}</Empty>}
            {views.length > 0 && may("resolver") && <Lookup key={JSON.stringify(views)} />}
            {views.map((view, n) => (
              <article class="card" key={view.name}>
                <header>
                  <h2>{view.name}</h2>
                  {mayEdit && (
                    <RowMenu
                      label={view.name}
                      of={[
                        { label: t.edit, run: () => setEdited(view) },
                        n > 0 && { label: t.views.up, run: () => raise(view.name) },
                        { label: t.remove, isDangerous: true, run: () => remove(view.name) },
                      ]}
                    />
                  )}
                </header>
                <Summary of={view} known={known} />
              </article>
            ))}
            {known.filter(({ configured }) => !configured).map(({ name }) => (
              <article class="card" key={name}>
                <header>
                  <h2>{name}</h2>
                  {may("update") && <button class="quiet" onClick={() => clear(name)}>{t.views.clear}</button>}
                </header>
                <p class="warning">{t.views.unused}</p>
                <Summary of={{ name }} known={known} />
              </article>
            ))}
            <Devices views={views} onChanged={found.reload} />
            {edited !== undefined && (
              <ViewEditor
                view={edited ?? undefined}
                views={views}
                lists={lists}
                onClose={() => {
                  setEdited(undefined);
                  found.reload();
                }}
              />
            )}
          </>
        )}
      </Contents>
    </section>
  );
}

/** Asks the node, which also knows the countries.  It answers for localhost without asking anybody. */
function Lookup() {
  const [found, setFound] = useState<Explained>();
  const { problems, run } = useAction();
  const look = (event: SubmitEvent) => {
    event.preventDefault();
    const from = String(new FormData(event.target as HTMLFormElement).get("from")).trim();
    setFound(undefined);
    void run(async () => setFound(await get<Explained>("/v1/resolver/explain", { name: "localhost", from })));
  };
  return (
    <>
      <form class="row-form" onSubmit={look}>
        <label>
          {t.views.which}
          <input name="from" required placeholder="192.0.2.7" autocapitalize="none" />
        </label>
        <button>{t.views.look}</button>
      </form>
      {found && <p role="status">{t.views.found(found.view, found.view_reason)}</p>}
      <Problems of={problems} />
    </>
  );
}

const SHOWN_MAX = 8;

/** Return an allowed name, which is stored as `NAME [until TIME]`, with its end in local time. */
function withLocalEnd(entry: string): string {
  const [name, , end = ""] = entry.split(" ");
  return end.endsWith("Z") && Date.parse(end) ? `${name} ${t.until(time(Date.parse(end)))}` : entry;
}

/** What a view has set; the rest is as for everybody. */
function Summary({ of: { name, within, recursion, routes, ...lists }, known }: { of: View; known: KnownView[] }) {
  const resolves = typeof recursion === "boolean" ? [t.views.resolves[recursion ? "yes" : "no"]] : null;
  const all = { within: within ? [within] : null, ...lists, block_lists: lists.block_lists?.map(listTitle), allowed_names: lists.allowed_names?.map(withLocalEnd), recursion: resolves, routes: routes?.map(({ suffix }) => suffix) };
  const isSet = (key: string, entries?: string[] | null) => key in t.views.fields && entries && (entries.length > 0 || key in t.views.own);
  const zones = known.find((view) => view.name === name)?.zones ?? [];
  return (
    <dl>
      {Object.entries(all).map(([key, entries]) => isSet(key, entries) && (
        <div key={key}>
          <dt>{t.views.fields[key as keyof typeof all][0]}</dt>
          <dd>{t.preview.zones(entries!.slice(0, SHOWN_MAX).join(", "), entries!.length - SHOWN_MAX) || t.views.nothing}</dd>
        </div>
      ))}
      {zones.length > 0 && (
        <div>
          <dt>{t.views.differsIn}</dt>
          <dd>
            {zones.slice(0, SHOWN_MAX).map((zone) => (
              <a key={zone.name} href={link("zones", zone.name, "view", name)}>{nameOf(zone)}</a>
            ))}
            {t.preview.zones("", zones.length - SHOWN_MAX)}
          </dd>
        </div>
      )}
    </dl>
  );
}
