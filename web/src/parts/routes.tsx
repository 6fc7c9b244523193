// Routes in fields: those of the cluster, or of a view.
import { useState } from "preact/hooks";
import { t } from "../texts";
import type { Route } from "../views";

export const wordsOf = (text: string) => text.split(/[\s,]+/).filter(Boolean);

/** Return the routes in the `Routes` of a form. */
export function readRoutes(form: FormData): Route[] {
  const [suffixes = [], servers = [], ways = [], checks = []] = ["suffix", "servers", "way", "route validation"].map((key) => form.getAll(key).map(String));
  return suffixes.flatMap((suffix, n): Route[] => {
    const [kind = "", tls] = ways[n]!.split(" ");
    return suffix || servers[n] ? [{ suffix: suffix.trim(), servers: wordsOf(servers[n]!), kind, tls: Boolean(tls), ...(checks[n] === "off" && { validation: false }) }] : [];
  });
}

export function Routes({ of: given }: { of: (Route | undefined)[] }) {
  const [routes, setRoutes] = useState(given);
  return (
    <>
      {routes.map((route, n) => (
        <RouteFields key={n} route={route} />
      ))}
      <button type="button" class="quiet" onClick={() => setRoutes([...routes, undefined])}>+ {routes.length ? t.views.route.another : t.upstreams.addRoute}</button>
      {routes.length > 0 && <small>{t.views.route.help}</small>}
    </>
  );
}

function RouteFields({ route }: { route: Route | undefined }) {
  const way = `${route?.kind ?? "forward"}${route?.tls ? " tls" : ""}`;
  return (
    <div class="fields">
      <label>
        {t.views.route.suffix}
        <input name="suffix" placeholder="corp.example" autocapitalize="none" defaultValue={route?.suffix ?? ""} />
      </label>
      <label>
        {t.views.route.servers}
        <textarea name="servers" rows={route?.servers?.length || 1} placeholder={t.upstreams.perLine} spellcheck={false} autocapitalize="none" defaultValue={route?.servers?.join("\n") ?? ""} />
      </label>
      <label>
        {t.views.route.way}
        <select name="way">
          {Object.entries(t.views.route.ways).map(([value, label]) => (
            <option key={value} value={value} selected={value === way}>{label}</option>
          ))}
        </select>
      </label>
      <label>
        {t.views.route.validation}
        <select name="route validation">
          <option value="on">{t.views.route.validated}</option>
          <option value="off" selected={route?.validation === false}>{t.views.route.unvalidated}</option>
        </select>
      </label>
    </div>
  );
}
