// What the list of zones and the screen of one zone both show.
import type { Zone } from "../api";
import type { components } from "../openapi";
import { texts } from "../texts/all_zones";

export type ZoneDetails = components["schemas"]["ZoneDetails"];
export type Estimates = components["schemas"]["ZoneEstimates"];

/** Whether the account may read only some records of the zone. The node then gives no count. */
export const isPartlyReadable = ({ records, secondary }: Zone) => !records && !secondary;

/** Return the explanation of a traffic figure. */
export const trafficHint = (isPartial: unknown) =>
  isPartial ? `${texts.traffic.hint} ${texts.traffic.isPartial}` : texts.traffic.hint;
