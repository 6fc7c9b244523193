// The texts about the traffic of zones, and about the records that dangle in them.
import { t } from "../texts";

const about = (queries: number) => `≈ ${queries.toLocaleString("en")}`;

export const texts = {
  partlyReadable: "Only the records that you may read are shown.",
  traffic: {
    heading: "Queries (estimate)",
    about,
    ofZone: (queries: number) => `${about(queries)} queries a day (estimate)`,
    hint: "The last 24 hours, estimated from a sample of the queries.",
    isPartial: "The figures of some nodes are missing.",
  },
  dangling: {
    title: "Dangling records",
    found: (records: number, zones: number) =>
      `Found ${t.count(records, "record")} with a missing target in ${t.count(zones, "zone")}.`,
    unchecked: (number: number) =>
      `Not checked: ${t.count(number, "record set")} with targets elsewhere. ` +
      "The check of a single zone looks them up.",
    omitted: (number: number) => `And ${t.count(number, "more record")}.`,
  },
};
