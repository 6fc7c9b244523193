import { get, readsAll, type Upstream } from "../api";
import { Cache } from "../parts/cache";
import { EntryList } from "../parts/entries";
import { useLoad } from "../parts/loading";
import { LocalNames } from "../parts/local_names";
import { SettingWarnings } from "../parts/setting_warnings";
import { TrustAnchors } from "../parts/trust_anchors";
import { Upstreams } from "../parts/upstreams";
import { t } from "../texts";

const addressOf = ({ address, port, url }: Upstream) => url ?? (port === 53 ? address : `${address}:${port}`);

export function Resolver() {
  const servers = useLoad(() => get<{ servers: Upstream[] }>("/v1/resolver/upstreams"), [], "state");
  return (
    <section class="screen scroll">
      <header>
        <h1>{t.resolver.title}</h1>
      </header>
      <SettingWarnings screen="resolver" />
      {readsAll() && <Upstreams />}
      {readsAll() && <LocalNames />}
      <Cache />
      <EntryList
        title={t.resolver.servers}
        of={servers.value?.servers}
        problems={servers.problems}
        empty={t.resolver.noServers}
        columns={[
          { head: t.resolver.address, cell: (server) => <>{addressOf(server)} {server.paused && <span class="badge warning">{t.resolver.paused}</span>}</> },
          { head: t.resolver.latency, cell: ({ rtt_ms }) => (typeof rtt_ms === "number" ? `${Math.round(rtt_ms)} ms` : "–"), kind: "number" },
          { head: t.resolver.asked, cell: ({ asked }) => asked, kind: "number" },
          { head: t.resolver.timeouts, cell: ({ timeouts }) => timeouts, kind: "number" },
        ]}
        labelOf={addressOf}
        keyOf={({ address, port, url }) => `${address} ${port} ${url}`}
      />
      <TrustAnchors />
    </section>
  );
}
