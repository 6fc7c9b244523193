// The local networks whose clients are refused, each with a button that allows them.
import { may } from "../api";
import { changeSetup, refused } from "../setup";
import { texts } from "../texts/setup";
import { Problems, useAction } from "./loading";

export function RefusedClients() {
  const { problems, isBusy, run } = useAction();
  if (!refused.value.length) return null;
  const change = (step: "allow" | "ignore", item: string) => () =>
    run(() => changeSetup(step, { networks: [item] }));
  return (
    <section class="attention refused-clients">
      <h2>{texts.refused}</h2>
      {refused.value.map(({ node, network, clients, allow, override }) => (
        <div key={`${node} ${network}`}>
          <p>
            {texts.refusedIn(network, clients)} {override}
          </p>
          {may("settings") && (
            <div class="tools">
              {!override && (
                <button
                  type="button"
                  class="main"
                  disabled={isBusy}
                  onClick={change("allow", allow)}
                >
                  {texts.allow(allow)}
                </button>
              )}
              <button type="button" disabled={isBusy} onClick={change("ignore", network)}>
                {texts.intended}
              </button>
            </div>
          )}
        </div>
      ))}
      <Problems of={problems} />
    </section>
  );
}
