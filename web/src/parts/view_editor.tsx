// Makes or edits one view, in fields.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { saveEdit } from "../edits";
import { readLists, requireEntry } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { changeViews, locate, placed, viewNameFor, VIEWS, type View } from "../views";
import { Field, FormDialog } from "./form_dialog";
import { replaced, Routes, wordsOf } from "./routes";

const LISTS = ["networks", "countries", "continents", "keys", "devices", "zones", "allowed_names", "block_lists", "upstreams"] as const;
type ListKey = (typeof LISTS)[number];
/** A view may have these of its own, also empty, or leave them to the cluster. */
const OPTIONAL = ["block_lists", "upstreams", "routes"] as const;
/** The choice that lets the node find the view that had the clients. No view has this name. */
const BY_CLIENTS = "?";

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
  const within = String(form.get("within"));
  if (within !== BY_CLIENTS) view.within = within || false;
  if (form.get("recursion") !== "usual") view.recursion = form.get("recursion") === "yes";
  return view;
}

const LABELS = Object.fromEntries(Object.entries(t.views.fields).map(([key, [label]]) => [key, label]));

/** Return the name of the view after *view*, or "" at the end. */
const nextOf = (views: View[], view?: View): string => (view && views[views.findIndex(({ name }) => name === view.name) + 1]?.name) ?? "";

/** Without *view*, it makes one.  *lists* are the block lists of the cluster. */
export function ViewEditor({ view, views, lists, onClose }: { view: View | undefined; views: View[]; lists: string[]; onClose: () => void }) {
  const sentAt = useRef(-1);
  const [stored] = useState(view);
  const [routes, setRoutes] = useState(view?.routes ?? []);
  const [own, setOwn] = useState<string[]>(OPTIONAL.filter((key) => view?.[key]));
  const others = views.filter(({ name }) => name !== view?.name);
  const isUnplaced = !LISTS.slice(0, LISTS.indexOf("zones")).some((key) => view?.[key]?.length);
  const [next] = useState(nextOf(views, view));

  const save = (form: FormData) => {
    const typed = { ...readView(form, stored), ...(form.has("own routes") && { routes }), next: String(form.get("next")) };
    const put = ({ next: successor, ...edited }: View & { next: string }, there?: View) => {
      const edit = (now: View[]) => {
        if (there) requireEntry(now, there);
        const after = placed(now.filter(({ name }) => name !== there?.name), edited, successor);
        sentAt.current = after.indexOf(edited);
        return after;
      };
      return changeViews(edit, there && there.name !== edited.name ? { [there.name]: edited.name } : {});
    };
    if (!stored) return put(typed);
    // The form says with false that a view inherits nothing, and the setting leaves the key out.
    const asInForm = (each: View): View => (typed.within === false ? { within: false, ...each } : each);
    return saveEdit({
      what: editTexts.what.view(stored.name),
      labels: LABELS,
      seen: { ...asInForm(stored), next },
      typed,
      load: async () => {
        const [now = []] = await readLists<View>(VIEWS);
        const there = now.find(({ name }) => name === stored.name);
        return there && { there, next: nextOf(now, there) };
      },
      fieldsOf: (now) => ({ ...asInForm(now.there), next: now.next }),
      save: (fields, { there }) => put(fields, there),
    });
  };

  const field = (name: keyof typeof t.views.fields) => {
    const [label = "", placeholder = ""] = t.views.fields[name];
    return { name, label, ...(placeholder && { placeholder }) };
  };
  const lines = (key: ListKey, usual: string[] = []) => <Field {...field(key)} rows={3} value={(view?.[key] ?? usual).join("\n")} />;
  const codes = (key: ListKey) => <Field {...field(key)} value={view?.[key]?.join(" ")} />;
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
    <FormDialog title={view ? t.views.edit(view.name) : t.views.new} onSubmit={save} fieldOf={(problem) => locate(problem, sentAt.current).pointer} onClose={onClose} isWide>
      <div class="pairs">
        <Field {...field("name")} value={view?.name} required />
        <Field {...field("next")} value={next} options={[...others.map(({ name }): [string, string] => [name, t.views.before(name)]), ["", t.views.last]]} />
        <Field
          {...field("within")}
          value={view?.within || (isUnplaced && view?.within !== false ? BY_CLIENTS : "")}
          options={[...(isUnplaced ? [[BY_CLIENTS, t.views.byClients] as [string, string]] : []), ["", t.views.noView], ...others.map(({ name }): [string, string] => [name, name])]}
        />
        {lines("networks")}
        {lines("devices")}
        {codes("countries")}
        {codes("continents")}
        {lines("keys")}
        {lines("zones")}
        {lines("allowed_names")}
        <Field {...field("recursion")} value={typeof view?.recursion === "boolean" ? (view.recursion ? "yes" : "no") : "usual"} options={Object.entries(t.views.resolves)} />
        {optional("block_lists", lines("block_lists", lists))}
        {optional("upstreams", lines("upstreams"))}
        {optional("routes", <Routes of={routes} onChange={async (before, after) => setRoutes(replaced(routes, before, after))} />)}
      </div>
    </FormDialog>
  );
}
