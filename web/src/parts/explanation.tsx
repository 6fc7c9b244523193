// Why a name is answered as it is for a client, and the ways to let it through or to block it.
import { useState } from "preact/hooks";
import { get, may, type Explained } from "../api";
import { deviceOf, setName, type Overview } from "../blocking";
import { t } from "../texts";
import { texts } from "../texts/home";
import { knownViews } from "../views";
import { Contents, Problems, useAction, useLoad } from "./loading";

/** A worker needs a moment to load a changed list. */
const EFFECT_MS = 10_000;
const CHECK_AGAIN_MS = 400;

/** *client* is an address, or the name of a view.  *device* goes before it.  *view* is the one that its query had. */
type Asked = { name: string; type?: string; client?: string; device?: string | null | undefined; view?: string | null | undefined };

async function explain({ name, type, client = "", device, view }: Asked): Promise<Explained> {
  const who = device ? { device } : { [/[.:]/.test(client) ? "from" : "view"]: client };
  const found = await get<Explained>("/v1/resolver/explain", { name, type, ...who });
  // A key or a Client Subnet option has chosen another view than the address does.
  return view && view !== found.view && !found.blocked_by ? explain({ name, type, client: view }) : found;
}

export const Explanation = (asked: Asked) => <Steps key={`${asked.name} ${asked.type} ${asked.client}`} {...asked} />;

/** Return the explanation once the name is blocked or not, as *isBlocked* says, or when that has taken too long. */
async function explainEffect(asked: Asked, isBlocked: boolean): Promise<Explained> {
  const endMs = Date.now() + EFFECT_MS;
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, CHECK_AGAIN_MS));
    const found = await explain(asked);
    if (Boolean(found.blocked_by) === isBlocked || Date.now() > endMs) return found;
  }
}

function Steps(asked: Asked) {
  const { name } = asked;
  const first = useLoad(() => explain(asked), []);
  const rules = useLoad(async () => (may("settings") ? get<Overview>("/v1/blocking") : undefined), []);
  const scope = (view: string) => {
    const group = rules.value?.views.find((each) => each.view === view);
    return t.views.scope(view, group && deviceOf(group));
  };
  const [later, setLater] = useState<Explained>();
  const [told, setTold] = useState("");
  const { problems, isBusy, run } = useAction();
  /** A button that reports *success* only when the node explains the name accordingly for this client. */
  const button = (label: string, action: () => Promise<unknown>, blocks: boolean, success: string, failure: string) => {
    const act = async () => {
      await action();
      setTold(texts.remedies.working);
      const found = await explainEffect(asked, blocks).finally(() => setTold(""));
      setLater(found);
      setTold(Boolean(found.blocked_by) === blocks ? success : failure);
    };
    return <button disabled={isBusy} onClick={() => run(act)}>{label}</button>;
  };
  const allowing = (label: string, hours: number, success: string, view?: string) =>
    button(label, () => setName("allow", [name], hours * 3600, { view }), false, success, texts.remedies.stillBlocked(name));
  const blocking = (label: string, view?: string) =>
    button(label, () => setName("block", [name], 0, { view }), true, texts.remedies.blocked(name, view && scope(view)), texts.remedies.stillAnswered(name));
  if (first.problems.length) return <Problems of={first.problems} />;
  return (
    <Contents of={later ? { ...first, value: later } : first}>
      {({ lines, view, blocked_by: list, block_reason: reason, is_resolved: isResolved, failure, cure }) => (
        <>
          {told && <p role="status">{told}</p>}
          {list && <p class="warning">{t.views.blockedBy(reason ?? list)}</p>}
          {failure && <p class="failure"><b class="warning">{failure}</b> {cure}</p>}
          {may("settings") && list && (
            <div class="tools">
              {view && allowing(t.views.allow(scope(view)), 1, t.views.allowed(name, scope(view)), view)}
              {allowing(view ? t.views.allowAll : t.activity.allowHour, 1, t.activity.allowed(name))}
              {view && allowing(t.queries.allowIn(scope(view)), 0, t.queries.allowed(name, scope(view)), view)}
              {allowing(view ? t.queries.allowAll : t.queries.allow, 0, t.queries.allowed(name))}
            </div>
          )}
          {may("settings") && !list && isResolved && (
            <div class="tools">
              {view && blocking(t.views.block(scope(view)), view)}
              {blocking(t.queries.block)}
            </div>
          )}
          <Problems of={problems} />
          <pre class="explanation">{lines.join("\n")}</pre>
        </>
      )}
    </Contents>
  );
}

/** Asks for whom to explain, if there are views. */
export function ClientField() {
  if (!knownViews.value.length) return null;
  return (
    <label>
      {t.views.client}
      <input name="client" list="views" placeholder={t.views.clientHint} autocapitalize="none" />
      <datalist id="views">
        {knownViews.value.map(({ name, configured }) => configured && <option key={name} value={name} />)}
      </datalist>
    </label>
  );
}

/** Return what stands in the `ClientField` of a form that was sent. */
export const clientIn = (event: SubmitEvent): string => String(new FormData(event.target as HTMLFormElement).get("client") ?? "").trim();
