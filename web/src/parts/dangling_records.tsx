// Lists the records of all zones that point to missing names.
import { get } from "../api";
import type { components } from "../openapi";
import { link } from "../route";
import { texts } from "../texts/all_zones";
import { Dialog } from "./dialog";
import { Contents, useLoad } from "./loading";

type Report = components["schemas"]["DanglingRecords"];

const SHOWN_MAX = 500;

export function DanglingRecords({ onClose }: { onClose: () => void }) {
  const report = useLoad(() => get<Report>("/v1/dangling-records"), []);
  return (
    <Dialog title={texts.dangling.title} onClose={onClose} isWide>
      <Contents of={report}>
        {({ records = [], count = 0, zones = 0, unchecked = 0 }) => (
          <>
            <p role="status">{texts.dangling.found(count, zones)}</p>
            {records.slice(0, SHOWN_MAX).map(({ zone, view, finding }) => (
              <a
                class="result"
                key={`${zone} ${finding.id}`}
                href={link("zones", zone, ...(view ? ["view", view] : ["records"]), finding.name)}
              >
                {finding.text} {view && <span class="badge">{view}</span>}
              </a>
            ))}
            {count > SHOWN_MAX && <p class="dim">{texts.dangling.omitted(count - SHOWN_MAX)}</p>}
            {unchecked > 0 && <p class="dim">{texts.dangling.unchecked(unchecked)}</p>}
          </>
        )}
      </Contents>
    </Dialog>
  );
}
