// The names that were just blocked, each with the buttons that allow it.
import { useEffect, useState } from "preact/hooks";
import { get } from "../api";
import type { components } from "../openapi";
import { shownName } from "../reading";
import { queriesLink } from "../route";
import { texts } from "../texts/home";
import { time } from "../times";
import { Dialog } from "./dialog";
import { Explanation } from "./explanation";
import { Contents, Empty, useLoad } from "./loading";

type Blocks = components["schemas"]["RecentBlocks"];
type Block = components["schemas"]["RecentBlock"];

const words = texts.daily;
export const siteOf = ({ name }: Block) => shownName(name).replace(/(?<=.)\.$/, "");

export function RecentBlocks({ onClose }: { onClose: () => void }) {
  // The list is not reloaded by itself, because rows would move under the user's finger.
  const found = useLoad(() => get<Blocks>("/v1/statistics/blocks"), []);
  const [chosen, setChosen] = useState<Block>();
  const log = queriesLink({ result: "blocked" });
  useEffect(() => {
    if (found.value?.has_names === false) location.hash = log;
  }, [found.value]);
  const row = (block: Block) => (
    <button type="button" key={JSON.stringify(block)} onClick={() => setChosen(block)}>
      <span>{siteOf(block)}</span>
      <small>
        {[block.device ?? block.address, time(block.at_s * 1000)].filter(Boolean).join(", ")}
      </small>
    </button>
  );
  return (
    <Dialog title={chosen ? siteOf(chosen) : words.allow} onClose={onClose}>
      {chosen ? (
        <>
          <Explanation
            name={chosen.name}
            client={chosen.address ?? ""}
            device={chosen.address ? undefined : chosen.device}
            sender={chosen.is_named ? chosen.device : undefined}
            isBrief
          />
          <button type="button" onClick={() => setChosen(undefined)}>
            {words.back}
          </button>
        </>
      ) : (
        <>
          <div class="tools">
            <span class="dim">{words.recent}</span>
            <button type="button" class="quiet" onClick={found.reload}>
              {words.refresh}
            </button>
          </div>
          <Contents of={found}>
            {({ blocks }) =>
              blocks.length ? (
                <div class="recent-blocks">{blocks.map(row)}</div>
              ) : (
                <Empty>{words.none}</Empty>
              )
            }
          </Contents>
          <a href={log}>{words.log}</a>
        </>
      )}
    </Dialog>
  );
}
