// What the editor and the add row say about records that the node could read: rules of the zone
// that they break, and the offer of a PTR record.
import { may } from "../api";
import {
  addRecords,
  asPublished,
  check,
  draftAt,
  drafts,
  edit,
  type Place,
  readContent,
  track,
} from "../drafts";
import { Problems, useAction, useLoad } from "../parts/loading";
import { isConfirmed } from "../parts/question";
import type { ReadSet } from "../reading";
import { texts } from "../texts/records";

/** Says why the node would refuse the draft at `place`, such as a CNAME next to other records. */
export function DraftProblems({ place }: { place: Place }) {
  const draft = draftAt(place);
  // Another draft at the same name may be what makes this one valid. Publish checks them together.
  const name = place.name.toLowerCase();
  const isAlone =
    drafts.value.filter((each) => each.place.name.toLowerCase() === name).length === 1;
  const found = useLoad(
    async () => (draft && isAlone ? check(draft) : []),
    [JSON.stringify(draft), isAlone],
  );
  return <Problems of={(draft && isAlone && found.value) || []} />;
}

type Reverse = ReadSet["reverse"][number];

/** Makes the address a pending change if it is only typed, and returns whether it is one now. */
type KeepAddress = (() => Promise<boolean>) | undefined;
type ButtonProps = { reverse: Reverse; host: string; ttl: number | null; keepAddress: KeepAddress };
type OfferProps = { reading: ReadSet; addresses: string[]; keepAddress?: KeepAddress };

function PtrButton({ reverse, host, ttl, keepAddress }: ButtonProps) {
  const { problems, isBusy, run } = useAction();
  const { address, name, zone, creates_zone: createsZone } = reverse;
  const place = { zone: createsZone ? undefined : (zone ?? undefined), name, type: "PTR" };
  const isAllowed = zone && may(createsZone ? "create" : "update", zone);
  const published = useLoad(async () => (isAllowed ? readContent(place) : undefined), [name]);
  const records = (draftAt(place)?.after ?? published.value)?.records ?? [];
  if (!isAllowed || records.some((data) => data.toLowerCase() === host.toLowerCase())) return null;

  const add = async () => {
    const question = {
      title: texts.ptr.question(zone),
      lines: texts.ptr.consequences(address, zone),
      yes: texts.ptr.confirm,
    };
    if (createsZone && !(await isConfirmed(question))) return;
    const [stored, isKept] = await track(
      Promise.all([readContent(place), keepAddress?.() ?? true]),
    );
    if (!isKept) return;
    const seen = asPublished(place, stored);
    edit({ place, seen, update: (now) => addRecords([host])({ ...now, ttl: now.ttl ?? ttl }) });
  };
  return (
    <>
      <button type="button" class="quiet" disabled={isBusy} onClick={() => run(add)}>
        {texts.ptr.offer(name)}
      </button>
      <Problems of={problems} />
    </>
  );
}

/** Offers PTR records for those `addresses` that `reading` has. A new zone needs a confirmation. */
export function PtrOffer({ reading, addresses, keepAddress }: OfferProps) {
  const { name, ttl } = reading;
  if (!name || name.startsWith("*.")) return null;
  // The node lists one reverse record for each value that it could read.
  const read = reading.values.flatMap((value) => (value ? [value.data] : []));
  const offered = addresses.flatMap((data) => reading.reverse[read.indexOf(data)] ?? []);
  return (
    <>
      {offered.map((reverse) => (
        <PtrButton
          key={reverse.name}
          reverse={reverse}
          host={name}
          ttl={ttl}
          keepAddress={keepAddress}
        />
      ))}
    </>
  );
}
