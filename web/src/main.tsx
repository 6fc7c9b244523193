import { computed, effect } from "@preact/signals";
import { render } from "preact";
import { ApiError, findMe, linkProblems, may, me, readsAll, tabAccount } from "./api";
import { follow, stop } from "./live";
import { Problems, problemsOf } from "./parts/loading";
import { isLoggingOut, Login, logIn, logOut, StayChoice, tellIfShortened } from "./parts/login";
import { GuideLink, Health, Navigation, SkipLink } from "./parts/navigation";
import { Notices, offerPassword } from "./parts/notices";
import { OpenQuestion, isConfirmed } from "./parts/question";
import { accountOf, ResetPassword } from "./parts/reset_password";
import { Search, isSearching } from "./parts/search";
import { hasUnpublished } from "./drafts";
import { Tray } from "./drafts/tray";
import { knownPools } from "./pools";
import { returnFromProvider } from "./provider";
import { goToStart, link, route } from "./route";
import { Access } from "./screens/access";
import { Activity } from "./screens/activity";
import { Blocking } from "./screens/blocking";
import { Cluster } from "./screens/cluster";
import { Family } from "./screens/family";
import { Home } from "./screens/home";
import { Pools } from "./screens/pools";
import { Resolver } from "./screens/resolver";
import { Settings } from "./screens/settings";
import { Views } from "./screens/views";
import { ZoneScreen } from "./screens/zone";
import { OwnZones, Zones } from "./screens/zones";
import { t } from "./texts";
import { applyTheme, theme, type Theme } from "./theme";
import { knownViews } from "./views";

const SCREENS = { home: Home, family: Family, zones: Zones, views: Views, pools: Pools, activity: Activity, blocking: Blocking, resolver: Resolver, cluster: Cluster, access: Access, settings: Settings };
type Name = keyof typeof SCREENS;

function Screen() {
  const [name = "home", zone] = route.value;
  if (name === "zones" && zone && may("read")) return <ZoneScreen key={zone} name={zone} />;
  const shown = shownScreen();
  const Found = shown === "zones" && name !== shown ? OwnZones : SCREENS[shown];
  return <Found />;
}

/** Show the name of the screen where the row of names is too long. */
effect(() => {
  void [route.value, me.value, knownViews.value, knownPools.value];
  setTimeout(() => document.querySelector(".bar [aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" }));
});

// Another screen begins at its top.
computed(() => route.value[0]).subscribe(() => document.querySelector("main")?.scrollTo(0, 0));

function mayOpen(name: Name): boolean {
  if (name === "access") return true;
  if (name === "family") return (may("exceptions") || may("pause")) && !may("settings");
  if (name === "resolver") return may("resolver");
  return ["zones", "pools", "activity"].includes(name) ? may("read") : readsAll();
}

/** Return the screen that the address names, or else the first one that this account can use. */
function shownScreen(): Name {
  return ([route.value[0], "home", "family", "zones", "resolver"] as Name[]).find((name) => name in SCREENS && mayOpen(name)) ?? "access";
}

function isUseful(name: Name): boolean {
  if (!mayOpen(name)) return false;
  if (name === "views") return knownViews.value.length > 0 || route.value[0] === name;
  if (name === "pools") return knownPools.value.length > 0 || route.value[0] === name;
  return name !== "access" || may("accounts");
}

const maySearch = () => may("read") || may("resolver");

function App() {
  if (isLoggingOut.value) return <main class="login"><h1>{t.login.loggingOut}</h1></main>;
  // What index.html shows already.
  if (me.value === undefined) return <header class="bar"><a href="#/" class="brand">dns-node</a></header>;
  if (route.value[0] === "reset" && route.value[1]) return <ResetPassword key={route.value[1]} code={route.value[1]} />;
  if (me.value === null) return <><Login /><OpenQuestion /></>;
  const current = shownScreen();
  return (
    <>
      <header class="bar">
        <SkipLink />
        <a href="#/" class="brand" tabIndex={-1}>
          dns-node
        </a>
        <Navigation screens={(Object.keys(SCREENS) as Name[]).filter(isUseful)} current={current} />
        {maySearch() && (
          <button class="search" onClick={() => (isSearching.value = true)}>
            {t.search.label} <kbd>/</kbd>
          </button>
        )}
        <GuideLink topic={current} />
        {readsAll() && <Health />}
        <button class="quiet" popovertarget="me">
          {me.value.display_name}
        </button>
        <div id="me" popover="auto">
          <label>
            {t.theme.label}
            <select value={theme.value} onChange={(event) => (theme.value = event.currentTarget.value as Theme)}>
              <option value="system">{t.theme.system}</option>
              <option value="light">{t.theme.light}</option>
              <option value="dark">{t.theme.dark}</option>
            </select>
          </label>
          <a href={link("access", "mine")} onClick={() => document.getElementById("me")?.hidePopover()}>
            {t.access.mine}
          </a>
          <button onClick={logOut}>{t.login.logOut}</button>
        </div>
      </header>
      <Notices />
      <main tabIndex={-1}>
        <Problems of={linkProblems.value} />
        <Screen />
      </main>
      <Tray />
      {isSearching.value && <Search mayOpen={mayOpen} />}
      <OpenQuestion />
    </>
  );
}

addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof HTMLElement && event.target.matches("input, textarea, select");
  if (event.key === "/" && !isTyping && maySearch()) {
    event.preventDefault();
    isSearching.value = true;
  }
  if (event.key === "Enter" && event.ctrlKey) document.getElementById("publish")?.click();
});

effect(applyTheme);
render(<App />, document.body);

/** Log in with the link that LOGIN has printed: #/login/CODE. */
async function followLink(): Promise<boolean> {
  const [name, code] = route.value;
  if (name !== "login" || !code) return false;
  goToStart();
  await findMe().catch(() => (me.value ??= null));
  // A link from somebody else must not decide silently in whose name you work.
  const account = accountOf(code);
  const loss = hasUnpublished.value && tabAccount.value?.display_name !== account ? [t.login.discardsOthers] : [];
  const question = { title: t.login.title, lines: [t.login.follow(account, me.value?.display_name), ...loss], yes: t.login.as(account), isHarmless: true, choice: <StayChoice /> };
  if (me.value?.display_name !== account && !(await isConfirmed(question))) return true;
  await logIn("/v1/session/link", { link: encodeURIComponent(code) }).then(
    offerPassword,
    (error) => (linkProblems.value = problemsOf(error)),
  );
  return true;
}

/** Say why the node refuses this browser, as behind an unlisted proxy. Reloading would not help. */
function showRefusal(error: unknown): void {
  if (!(error instanceof ApiError) || error.status !== 403) throw error;
  linkProblems.value = problemsOf(error);
  me.value = null;
}

async function start(): Promise<void> {
  await returnFromProvider().catch((error) => (linkProblems.value = problemsOf(error)));
  await followLink();
  if (!me.value) await findMe().catch(showRefusal);
  tellIfShortened();
  if (me.value) void follow();
}

/** Follow another tab that has logged in or out. */
function checkSession(): void {
  const wasLoggedOut = !me.value;
  void findMe().then(() => void (wasLoggedOut && follow()), () => undefined);
}

tabAccount.subscribe((account) => account === null && stop());
addEventListener("storage", checkSession);
// A page in the browser's back/forward cache has missed these events.
addEventListener("pageshow", (event) => event.persisted && checkSession());
addEventListener("hashchange", () => {
  linkProblems.value = [];
  void followLink().then((isNew) => void (isNew && follow()));
});
start().catch(() => setTimeout(() => location.reload(), 3000));
