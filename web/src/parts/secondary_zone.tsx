// Shows where a secondary zone comes from, and how its transfers go.
import type { Zone } from "../api";
import { shownName } from "../reading";
import { link } from "../route";
import { texts } from "../texts/secondary_zone";
import { time } from "../times";
import { readable } from "../wording";
import { maySetPrimaries, PrimariesButton } from "./primaries";

type Props = { zone: Zone };

/** One word for the state of a secondary zone. */
export function SecondaryBadge({ zone: { secondary } }: Props) {
  if (!secondary) return null;
  const { problem, is_expired, is_transferred, is_catalog } = secondary;
  let word = is_catalog ? texts.catalog : texts.secondary;
  if (is_expired) word = texts.expired;
  else if (problem) word = texts.failing;
  else if (!is_transferred) word = texts.waiting;
  return <span class={problem || is_expired ? "badge warning" : "badge"}>{word}</span>;
}

/** The failure of a secondary zone, for a row of a list. */
export function SecondaryFailure({ zone: { secondary } }: Props) {
  if (!secondary?.problem) return null;
  const problem = readable(secondary.problem);
  return (
    <small class="failure" title={problem}>
      {problem}
    </small>
  );
}

export function SecondaryState({ zone }: Props) {
  if (!zone.secondary) return null;
  const { primaries, key, tls, catalog, checked_at_ms, next_check_at_ms } = zone.secondary;
  const { problem, is_expired, is_transferred } = zone.secondary;
  const sentences = [
    is_expired && texts.isExpired,
    !is_transferred && texts.isWaiting,
    !is_transferred && zone.records > 0 && texts.keepsRecords,
  ].filter(Boolean);
  const times = [
    checked_at_ms && texts.checked(time(checked_at_ms)),
    next_check_at_ms && texts.nextCheck(time(next_check_at_ms)),
  ];
  return (
    <section class="card action secondary-state" aria-label={texts.state}>
      <div>
        <p hidden={!primaries.length}>
          {texts.primaries}: <code>{primaries.join(", ")}</code>{" "}
          {[key && texts.withKey(key), tls && texts.overTls].filter(Boolean).join(", ")}
        </p>
        {catalog && (
          <p>
            {texts.listedIn} <a href={link("zones", catalog)}>{shownName(catalog)}</a>
          </p>
        )}
        <p class="dim">{times.filter(Boolean).join(" · ")}</p>
        <div role="status" class={problem || is_expired ? "warning" : ""}>
          <p>{sentences.join(" ")}</p>
          <p>{readable(problem)}</p>
        </div>
      </div>
      {maySetPrimaries(zone) && <PrimariesButton zone={zone} />}
    </section>
  );
}
