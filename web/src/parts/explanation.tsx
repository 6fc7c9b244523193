// Why a name is answered as it is for a client, and the ways to let it through or to block it.
import { useState } from "preact/hooks";
import { get, may, type Explained } from "../api";
import { allow, block as blockForAll, BY_HAND, readLists } from "../settings";
import { t } from "../texts";
import { allowInView, blockInView, knownViews, listOf, VIEWS, type View } from "../views";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

const BY_POLICY = /^policy: rule /;
/** Block lists apply only to names that are resolved. */
const BY_RESOLVER = /^cost: /;

/** *client* is an address, or the name of a view.  *view* is the one that its query had. */
type Asked = { name: string; type?: string; client?: string; view?: string | null | undefined };

async function explain({ name, type, client = "", view }: Asked): Promise<Explained> {
  const found = await get<Explained>("/v1/resolver/explain", { name, type, [/[.:]/.test(client) ? "from" : "view"]: client });
  // A key or a Client Subnet option has chosen another view than the address does.
  return view && view !== found.view && !found.blocked_by ? explain({ name, type, client: view }) : found;
}

export const Explanation = (asked: Asked) => <Steps key={`${asked.name} ${asked.type} ${asked.client}`} {...asked} />;

function Steps(asked: Asked) {
  const { name } = asked;
  const found = useLoad(() => explain(asked), []);
  const [told, setTold] = useState("");
  // Once the name is allowed or blocked, the explanation is out of date.
  if (told) return <p role="status">{told}</p>;
  if (found.problems.length) return <Problems of={found.problems} />;
  return (
    <Contents of={found}>
      {({ lines, view, blocked_by: list, failure, cure }) => (
        <>
          {list && <p class="warning">{t.views.blockedBy(list)}</p>}
          {failure && <p class="failure"><b class="warning">{failure}</b> {cure}</p>}
          {may("settings") && <Remedies onDone={setTold} name={name} view={view} isBlocked={Boolean(list) || lines.some((line) => BY_POLICY.test(line))} isResolved={lines.some((line) => BY_RESOLVER.test(line))} />}
          <pre class="explanation">{lines.join("\n")}</pre>
        </>
      )}
    </Contents>
  );
}

function Remedies({ name, view, isBlocked, isResolved, onDone }: { name: string; view: string | null | undefined; isBlocked: boolean; isResolved: boolean; onDone: (told: string) => void }) {
  const { problems, isBusy, run } = useAction();
  const button = (label: string, action: () => Promise<string>) => (
    <button disabled={isBusy} onClick={() => run(async () => onDone(await action()))}>
      {label}
    </button>
  );
  const block = async (view: string) => {
    const [views = []] = await readLists<View>(VIEWS);
    const question = { title: t.views.blockSure(name, view), lines: [t.views.blockMeans(listOf(view))], yes: t.views.block(view) };
    if (!views.find((each) => each.name === view)?.block_lists && !(await isConfirmed(question))) return "";
    await blockInView(view, name);
    return t.views.blocked(name, listOf(view));
  };
  if (!isBlocked && !isResolved) return null;
  return (
    <>
      <div class="tools">
        {view && isBlocked && button(t.views.allow(view), () => allowInView(view, name, 1).then(() => t.views.allowed(name, view)))}
        {isBlocked && button(view ? t.views.allowAll : t.activity.allowHour, () => allow(name, 1).then(() => t.activity.allowed(name)))}
        {view && isBlocked && button(t.queries.allowIn(view), () => allowInView(view, name, 0).then(() => t.queries.allowed(name, view)))}
        {isBlocked && button(view ? t.queries.allowAll : t.queries.allow, () => allow(name, 0).then(() => t.queries.allowed(name)))}
        {view && !isBlocked && button(t.views.block(view), () => block(view))}
        {!isBlocked && button(t.queries.block, () => blockForAll(name).then(() => t.queries.blocked(name, BY_HAND, knownViews.value.length > 0)))}
      </div>
      <Problems of={problems} />
    </>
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
