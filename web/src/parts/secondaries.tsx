// The servers that copy zones from the cluster, and which serials they have.
import { get, type Secondary } from "../api";
import { t } from "../texts";
import { Contents, useLoad } from "./loading";
import { time } from "./revision";

export function Secondaries() {
  const found = useLoad(() => get<{ secondaries: Secondary[] }>("/v1/secondaries"), []);
  return (
    <Contents of={found}>
      {({ secondaries }) =>
        secondaries.length > 0 && (
          <section>
            <h2>{t.secondaries.title}</h2>
            <table class="stacked">
              <thead>
                <tr>
                  <th>{t.secondaries.name}</th>
                  <th>{t.secondaries.node}</th>
                  <th class="number">{t.zones.title}</th>
                  <th>{t.secondaries.serials}</th>
                  <th>{t.cluster.state}</th>
                </tr>
              </thead>
              <tbody>
                {secondaries.map((each) => (
                  <tr key={each.server}>
                    <td class="across">
                      <b>{each.server}</b>
                    </td>
                    <td data-label={t.secondaries.node}>{each.node}</td>
                    <td class="number" data-label={t.zones.title}>{each.zones?.toLocaleString("en")}</td>
                    <td class="across">
                      {each.serials?.map(({ zone, serial, wanted }) => (
                        <div key={zone}>{t.secondaries.serial(zone, serial, wanted)}</div>
                      ))}
                    </td>
                    <td class={each.behind ? "across warning" : "across"}>{stateOf(each)}</td>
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

function stateOf({ behind, behind_since_ms, last_error }: Secondary): string {
  if (!behind) return last_error || t.cluster.current;
  const state = t.backends.behind(behind, behind_since_ms ? time(behind_since_ms) : "");
  return last_error ? `${state}: ${last_error}` : state;
}
