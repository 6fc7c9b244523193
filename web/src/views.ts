// Views: groups of clients, as the setting `views` lists them.
import { get, readsAll, type KnownView, type Problem } from "./api";
import { followed } from "./live";
import { changeList, readLists } from "./settings";

export const VIEWS = "views";

export const listViews = async (): Promise<KnownView[]> => (await get<{ views: KnownView[] }>("/v1/views")).views;

/** All views that the account can know of; without any, the page says nothing about views. */
export const knownViews = followed(({ settings, affects }) => settings?.includes(VIEWS) || affects?.includes("views"), async () => {
  // For the list, the node looks at every zone.
  const hasNone = readsAll() && !(await readLists(VIEWS))[0]?.length;
  return hasNone ? [] : listViews();
});

export type Route = { suffix: string; servers?: string[]; kind?: string; tls?: boolean; validation?: boolean; aliases?: boolean };
/** What is missing or null is as for clients without a view. */
export type View = {
  name: string;
  /** False is only written: it says that the view inherits nothing. */
  within?: string | false;
  networks?: string[];
  countries?: string[];
  continents?: string[];
  keys?: string[];
  devices?: string[];
  zones?: string[];
  recursion?: boolean | null;
  block_lists?: string[] | null;
  allowed_names?: string[];
  routes?: Route[] | null;
  upstreams?: string[] | null;
};

/** Return *label*, such as "Kids’ room", as the name of a view, or unchanged if it has no usable letters. */
export function viewNameFor(label: string): string {
  const letters = label.toLowerCase().replaceAll("ß", "ss").normalize("NFKD").replace(/[^ -~]|'/g, "");
  return letters.match(/[a-z0-9_-]+/g)?.join("-") ?? label;
}

/** Return *views* with *view* before the one called *next*, or else at the end. */
export function placed(views: View[], view: View, next?: string): View[] {
  const at = views.findIndex(({ name }) => name === next);
  return at < 0 ? [...views, view] : views.toSpliced(at, 0, view);
}

export const changeViews = (edit: (views: View[]) => View[], renamed: Record<string, string> = {}): Promise<void> => changeList(VIEWS, edit, renamed);

/** Return a problem of the setting without its path.  If it is about the view with the number *own*, the
 * pointer is the key of the field. */
export function locate(problem: Problem, own = -1): Problem {
  const [setting, number, key] = problem.path?.split(".") ?? [];
  if (setting !== VIEWS || !Number.isInteger(Number(number))) return { ...problem, pointer: "" };
  return { ...problem, where: "", pointer: Number(number) === own ? key || "networks" : "" };
}
