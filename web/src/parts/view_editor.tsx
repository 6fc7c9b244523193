// Makes or edits one view, in fields.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api";
import { t } from "../texts";
import { changeViews, locate, placed, viewNameFor, type View } from "../views";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";
import { readRoutes, Routes, wordsOf } from "./routes";

const LISTS = ["networks", "countries", "continents", "keys", "devices", "zones", "allowed_names", "block_lists", "upstreams"] as const;
type ListKey = (typeof LISTS)[number];
/** A view may have these of its own, also empty, or leave them to the cluster. */
const OPTIONAL = ["block_lists", "upstreams", "routes"] as const;

/** Return the view that *form* describes, without what is as usual. The keys that have no field come from *before*. */
function readView(form: FormData, before: View | undefined): View {
  const kept = Object.entries(before ?? {}).filter(([key]) => !(key in t.views.fields));
  const view: View = { ...Object.fromEntries(kept), name: viewNameFor(String(form.get("name"))) };
  for (const key of LISTS) {
    const text = String(form.get(key) ?? "");
    const isCodes = key === "countries" || key === "continents";
    const entries = isCodes ? wordsOf(text.toUpperCase()) : text.split("\n").map((line) => line.trim()).filter(Boolean);
    if (entries.length || form.has(`own ${key}`) || (key === "devices" && before?.devices)) view[key] = entries;
  }
  if (form.get("recursion")) view.recursion = form.get("recursion") === "yes";
  if (form.has("own routes")) view.routes = readRoutes(form);
  return view;
}

/** Without *view*, it makes one.  *lists* are the block lists of the cluster. */
export function ViewEditor({ view, views, lists, onClose }: { view: View | undefined; views: View[]; lists: string[]; onClose: () => void }) {
  const { problems: found, isBusy, run } = useAction();
  const sentAt = useRef(-1);
  const [stored] = useState(view);
  const problems = found.map((problem) => locate(problem, sentAt.current));
  // The button is far below most fields.
  useEffect(() => document.querySelector<HTMLElement>(".pairs [aria-invalid=true]")?.focus(), [found]);
  const [own, setOwn] = useState<string[]>(OPTIONAL.filter((key) => view?.[key]));
  const others = views.filter(({ name }) => name !== view?.name);
  const next = view && views[views.findIndex(({ name }) => name === view.name) + 1]?.name;

  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const edited = readView(form, stored);
    const findStored = (now: View[]) => {
      const there = now.find(({ name }) => name === stored?.name);
      if (JSON.stringify(there) !== JSON.stringify(stored)) throw new ApiError(409, [{ detail: t.views.overtaken }]);
      return there;
    };
    const edit = (now: View[]) => {
      const there = findStored(now);
      const after = placed(now.filter((each) => each !== there), edited, String(form.get("next")));
      sentAt.current = after.indexOf(edited);
      return after;
    };
    void run(async () => {
      const name = stored?.name ?? edited.name;
      await changeViews(edit, name === edited.name ? {} : { [name]: edited.name });
      onClose();
    });
  };

  const at = (key: string) => problems.filter(({ pointer }) => pointer === key);
  const field = (key: keyof typeof t.views.fields, input: (shared: object) => ComponentChildren) => {
    const [label, placeholder] = t.views.fields[key];
    return (
      <div>
        <label>
          {label}
          {input({ name: key, placeholder, "aria-invalid": at(key).length > 0, autocapitalize: "none" })}
        </label>
        <Problems of={at(key)} />
      </div>
    );
  };
  const lines = (key: ListKey, usual: string[] = []) => field(key, (shared) => <textarea {...shared} rows={3} spellcheck={false} defaultValue={(view?.[key] ?? usual).join("\n")} />);
  const codes = (key: ListKey) => field(key, (shared) => <input {...shared} defaultValue={view?.[key]?.join(" ") ?? ""} />);
  const optional = (key: (typeof OPTIONAL)[number], contents: ComponentChildren) => (
    <div class="whole">
      <label>
        <input type="checkbox" name={`own ${key}`} checked={own.includes(key)} onChange={() => setOwn(own.includes(key) ? own.filter((each) => each !== key) : [...own, key])} />
        {t.views.own[key]}
      </label>
      {own.includes(key) && contents}
    </div>
  );
  return (
    <Dialog title={view ? t.views.edit(view.name) : t.views.new} onClose={onClose} isWide>
      <form class="pairs" onSubmit={save}>
        {field("name", (shared) => <input {...shared} required autofocus={!view} defaultValue={view?.name ?? ""} />)}
        {field("next", (shared) => (
          <select {...shared}>
            {others.map(({ name }) => (
              <option key={name} value={name} selected={name === next}>{t.views.before(name)}</option>
            ))}
            <option value="" selected={!next}>{t.views.last}</option>
          </select>
        ))}
        {lines("networks")}
        {lines("devices")}
        {codes("countries")}
        {codes("continents")}
        {lines("keys")}
        {lines("zones")}
        {lines("allowed_names")}
        {field("recursion", (shared) => (
          <select {...shared}>
            <option value="">{t.views.resolves.usual}</option>
            <option value="yes" selected={view?.recursion === true}>{t.views.resolves.yes}</option>
            <option value="no" selected={view?.recursion === false}>{t.views.resolves.no}</option>
          </select>
        ))}
        {optional("block_lists", lines("block_lists", lists))}
        {optional("upstreams", lines("upstreams"))}
        {optional("routes", (
          <>
            <Routes of={view?.routes?.length ? view.routes : [undefined]} />
            <Problems of={at("routes")} />
          </>
        ))}
        <div class="whole">
          <Problems of={at("")} />
          <button class="main" disabled={isBusy}>{t.save}</button>
        </div>
      </form>
    </Dialog>
  );
}
