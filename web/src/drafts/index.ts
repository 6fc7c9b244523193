// Unpublished changes of records: the interface for the rest of the page.
export {
  addRecords,
  type Content,
  contentOf,
  EMPTY,
  isEmpty,
  isSame,
  keyOf,
  merge,
  type Place,
  POOL,
  removeRecords,
  served,
  setDisabled,
  type Update,
  WHOLE_NAME,
} from "./content";
export type { Draft, Edit, Input, Seen } from "./machine";
export { beforePublish, check, readContent, track } from "./publishing";
export { tell } from "./results";
export {
  acceptInput,
  asPublished,
  begin,
  discard,
  discardInput,
  draftAt,
  drafts,
  edit,
  end,
  forgetPublished,
  hasUnpublished,
  inputAt,
  inputs,
  justPublished,
  keepInput,
  leaveAndComeBack,
  refuseInput,
  rename,
  shown,
} from "./store";
