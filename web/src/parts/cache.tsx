// What the resolver remembers: look a name up, or have it forgotten.
import { useState } from "preact/hooks";
import { ask, get } from "../api";
import { TYPES } from "../record_types";
import { t } from "../texts";
import { texts } from "../texts/home";
import { ClientField, clientIn, Explanation } from "./explanation";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

type Sizes = Record<string, number | undefined>;

/** Remove entries from the caches; return a sentence that says where they were removed. */
export async function flushCaches(what: object): Promise<string> {
  const { removed, only_here } = await ask<{ removed: number; only_here?: string | null }>("POST", "/v1/resolver/flush", what);
  const entries = t.count(removed, "entry", "entries");
  return only_here ? texts.remedies.flushedHere(entries, only_here) : texts.remedies.flushed(entries);
}

export function Cache() {
  const sizes = useLoad(async () => (await get<{ values: Sizes }>("/v1/resolver/cache")).values, [], "state");
  const [asked, setAsked] = useState<{ name: string; type: string; client: string; askedAt: number }>();
  const [told, setTold] = useState("");
  const { problems, isBusy, run } = useAction();
  const flush = (body: object) =>
    run(async () => {
      setTold(await flushCaches(body));
      setAsked(undefined);
      sizes.reload();
    });
  const flushAll = async () => {
    const question = { title: t.cache.flushSure, lines: [texts.remedies.flushMeans], yes: t.cache.flush };
    if (await isConfirmed(question)) await flush({ what: "all" });
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.target as HTMLFormElement);
    const [name, type] = [String(given.get("name")), String(given.get("type"))];
    const what = event.submitter?.id;
    if (what) void flush({ what, name });
    else setAsked({ name, type, client: clientIn(event), askedAt: event.timeStamp });
  };
  return (
    <section>
      <h2>{t.cache.title}</h2>
      <Contents of={sizes}>
        {({ messages = 0, message_octets = 0, rrsets = 0, rrset_octets = 0 }) => (
          <p>
            {t.cache.sizes(messages, rrsets, t.octets(message_octets + rrset_octets))}{" "}
            <button class="quiet" disabled={isBusy} onClick={flushAll}>
              {t.cache.flush}
            </button>
          </p>
        )}
      </Contents>
      <form class="row-form" onSubmit={submit}>
        <label>
          {t.cache.name}
          <input name="name" placeholder="www.example.com" autocapitalize="none" required />
        </label>
        <select name="type" aria-label={t.zone.type}>
          {TYPES.map((type) => (
            <option key={type}>{type}</option>
          ))}
        </select>
        <ClientField />
        <button class="main">{t.cache.explain}</button>
        <button id="name" disabled={isBusy}>
          {t.cache.flushName}
        </button>
        <button id="subtree" disabled={isBusy}>
          {t.cache.flushSubtree}
        </button>
      </form>
      <Problems of={problems} />
      {told && <p role="status">{told}</p>}
      {asked && <Explanation {...asked} />}
    </section>
  );
}
