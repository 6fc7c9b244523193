import { get, readsAll, type Upstream } from "../api";
import { Cache } from "../parts/cache";
import { Contents, useLoad } from "../parts/loading";
import { LocalNames } from "../parts/local_names";
import { TrustAnchors } from "../parts/trust_anchors";
import { Upstreams } from "../parts/upstreams";
import { t } from "../texts";

export function Resolver() {
  const servers = useLoad(() => get<{ servers: Upstream[] }>("/v1/resolver/upstreams"), []);
  return (
    <section class="screen scroll">
      <header>
        <h1>{t.resolver.title}</h1>
      </header>
      {readsAll() && <Upstreams />}
      {readsAll() && <LocalNames />}
      <Cache />
      <h2>{t.resolver.servers}</h2>
      <Contents of={servers}>
        {({ servers: found }) =>
          found.length ? (
            <table>
              <thead>
                <tr>
                  <th>{t.resolver.address}</th>
                  <th class="number">{t.resolver.latency}</th>
                  <th class="number">{t.resolver.asked}</th>
                  <th class="number">{t.resolver.timeouts}</th>
                </tr>
              </thead>
              <tbody>
                {found.map(({ address, port, url, rtt_ms, asked: number, timeouts, paused }) => (
                  <tr key={`${address} ${port} ${url}`}>
                    <td>
                      {url ?? address}
                      {!url && port !== 53 && `:${port}`} {paused && <span class="badge warning">{t.resolver.paused}</span>}
                    </td>
                    <td class="number">{rtt_ms === null || rtt_ms === undefined ? "–" : `${Math.round(rtt_ms)} ms`}</td>
                    <td class="number">{number}</td>
                    <td class="number">{timeouts}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          ) : (
            <p class="dim">{t.resolver.noServers}</p>
          )
        }
      </Contents>
      <TrustAnchors />
    </section>
  );
}
