// The screens, their parts and the settings among the results of the search.
import { get, readsAll, type SettingTopics, seesQueries } from "../api";
import { link, settingLink } from "../route";
import { t } from "../texts";
import { texts } from "../texts/places";

type Screen = keyof typeof t.screens;
export type MayOpen = (screen: Screen) => boolean;
/** A place is found by its *title* and its *words*. *isPart*: the title is a heading of a screen. */
export type Place = { title: string; href: string; words: string; where?: string; isPart?: true };

const SHOWN_MAX = 8;
const LOADING_MS = 3000;

function screens(mayOpen: MayOpen): Place[] {
  const whole = (Object.keys(t.screens) as Screen[]).filter(mayOpen).map((name) => ({
    title: t.screens[name],
    href: link(name),
    words: texts.synonyms[name] ?? "",
  }));
  const parts = texts.parts
    .filter(([screen]) => mayOpen(screen) && readsAll())
    .map(([screen, title, words]): Place => {
      return { title, href: link(screen), words, where: t.screens[screen], isPart: true };
    });
  const account = { title: t.access.mine, href: link("access", "mine"), words: texts.ownAccount };
  const log = {
    title: t.activity.queries,
    href: link("activity", "queries"),
    words: texts.queries,
  };
  return [...whole, ...parts, account, ...(mayOpen("activity") && seesQueries() ? [log] : [])];
}

/** Only the titles are kept, which never change. */
let settings: Place[] | undefined;

async function loadSettings(): Promise<Place[]> {
  const { topics, own_keys } = await get<SettingTopics>("/v1/setting-topics");
  const shared = topics.flatMap((topic) => topic.settings.map(({ form }) => form));
  return [...shared, ...own_keys].map(({ name, title }) => ({
    title,
    href: settingLink(name),
    words: name,
    where: t.screens.settings,
  }));
}

const spaced = (text: string) => ` ${text.toLowerCase().replace(/[._]/g, " ")}`;

/** Return the places in which each word of *text* begins a word. */
export async function searchPlaces(text: string, mayOpen: MayOpen): Promise<Place[]> {
  if (mayOpen("settings")) settings ??= await loadSettings().catch(() => undefined);
  const wanted = text.split(/\s+/).map(spaced);
  return [...screens(mayOpen), ...(settings ?? [])]
    .filter(({ title, words }) => wanted.every((it) => spaced(`${title} ${words}`).includes(it)))
    .slice(0, SHOWN_MAX);
}

/** Keep the heading *title* in sight while its screen loads, until the user does something. */
function reveal(title: string): void {
  const show = () => {
    const headings = [...document.querySelectorAll<HTMLElement>("main h2")];
    const heading = headings.find((each) => each.textContent === title);
    if (!heading) return;
    heading.tabIndex = -1;
    heading.focus({ preventScroll: true });
    heading.scrollIntoView();
  };
  const observer = new MutationObserver(show);
  observer.observe(document.body, { childList: true, subtree: true });
  const stop = () => observer.disconnect();
  const signal = AbortSignal.timeout(LOADING_MS);
  signal.addEventListener("abort", stop);
  for (const kind of ["wheel", "pointerdown", "keydown"]) addEventListener(kind, stop, { signal });
}

export function FoundPlaces({ of: places, onOpen }: { of: Place[]; onOpen: () => void }) {
  if (!places.length) return null;
  const open = ({ title, isPart }: Place) => {
    if (isPart) reveal(title);
    onOpen();
  };
  return (
    <>
      <h3>{texts.title}</h3>
      {places.map((place) => (
        <a
          class="result"
          key={place.href + place.title}
          href={place.href}
          onClick={() => open(place)}
        >
          {place.title} {place.where && <span class="badge">{place.where}</span>}
        </a>
      ))}
    </>
  );
}
