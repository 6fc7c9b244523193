// What happens: changes and logins, and the queries of clients as they come in.
import { seesQueries } from "../api";
import { Queries } from "../parts/queries";
import { Changes } from "../parts/revision";
import { link, route } from "../route";
import { t } from "../texts";

const TABS = ["changes", "queries"] as const;

export function Activity() {
  const tab = (seesQueries() && route.value[1]) || "changes";
  return (
    <section class="screen">
      <header>
        <h1>{t.activity.title}</h1>
        <nav class="tabs" aria-label={t.parts}>
          {TABS.filter((each) => each === "changes" || seesQueries()).map((each) => (
            <a key={each} href={link("activity", each)} aria-current={tab === each ? "page" : undefined}>
              {t.activity[each]}
            </a>
          ))}
        </nav>
      </header>
      {tab === "queries" ? <Queries /> : <Changes />}
    </section>
  );
}
