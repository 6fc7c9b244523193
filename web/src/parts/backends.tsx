// The nameservers and databases that get the zones of the cluster.
import { get, type Backend } from "../api";
import { t } from "../texts";
import { states } from "../texts/server_states";
import { Contents, useLoad } from "./loading";
import { time } from "./revision";

export function Backends() {
  const found = useLoad(() => get<{ backends: Backend[] }>("/v1/backends"), [], "state");
  return (
    <Contents of={found}>
      {({ backends }) =>
        backends.length > 0 && (
          <section>
            <h2>{t.backends.title}</h2>
            <table class="stacked">
              <thead>
                <tr>
                  <th>{t.backends.name}</th>
                  <th>{t.cluster.address}</th>
                  <th>{t.backends.node}</th>
                  <th class="number">{t.zones.title}</th>
                  <th>{t.cluster.state}</th>
                </tr>
              </thead>
              <tbody>
                {backends.map((each) => (
                  <tr key={each.name}>
                    <td>
                      <b>{each.name}</b> <span class="badge">{each.type}</span>
                    </td>
                    <td data-label={t.cluster.address}>
                      {each.host}
                      {each.port && `:${each.port}`}
                    </td>
                    <td data-label={t.backends.node}>{each.node}</td>
                    <td class="number" data-label={t.zones.title}>{each.zones?.toLocaleString("en")}</td>
                    <td class={each.last_error ? "across warning" : "across"}>{found.problems.length ? states.unknown : stateOf(each)}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </section>
        )
      }
    </Contents>
  );
}

function stateOf({ pending, behind_since_ms, last_error }: Backend): string {
  const behind = pending ? t.backends.behind(pending, behind_since_ms ? time(behind_since_ms) : "") : pending === 0 ? states.wasCurrent : states.notAnswered;
  return last_error ? `${pending ? `${behind}: ` : ""}${last_error}` : behind;
}
