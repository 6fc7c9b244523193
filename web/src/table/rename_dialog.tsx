// Moves the records of a row to another name.
import { useEffect, useRef } from "preact/hooks";
import { ApiError } from "../api";
import {
  asPublished,
  contentOf,
  discardInput,
  inputAt,
  isEmpty,
  keepInput,
  keyOf,
  rename,
  shown,
  track,
} from "../drafts";
import { Field, FormDialog } from "../parts/form_dialog";
import { isConfirmed } from "../parts/question";
import { readRecords, shownName } from "../reading";
import { texts } from "../texts/records";
import { shortName, titleOf } from "./actions";
import { inputIdOf } from "./editor_form";
import type { Row } from "./rows";

/** `onClose` gets the key of the row that has the records afterwards. */
type Props = { row: Row; zone: string; onClose: (key: string) => void };

export function RenameDialog({ row, zone, onClose }: Props) {
  const { place } = row;
  const id = `rename ${inputIdOf(place)}`;
  const title = texts.rename.title(titleOf(place, zone));
  const typedName = () => inputAt(id)?.text ?? shortName(place.name, zone);
  const isOpen = useRef(true);
  useEffect(
    () => () => {
      isOpen.current = false;
    },
    [],
  );
  const close = (key: string) => {
    discardInput(id);
    onClose(key);
  };

  const submit = async () => {
    const { type, view } = place;
    const name = typedName();
    const reading = await track(readRecords(zone, { name, type, view, values: [] }));
    // The user may have cancelled or typed on meanwhile.
    if (!isOpen.current || name !== typedName()) return;
    if (reading.problems.length || !reading.name) throw new ApiError(422, reading.problems);
    const target = { ...place, name: reading.name };
    if (keyOf(target) === row.key) throw new ApiError(422, [{ detail: texts.rename.unchanged }]);

    const seen = asPublished(target, contentOf(reading.existing));
    const lines = reading.warnings.map(({ detail }) => detail);
    if (!isEmpty(shown(target, seen))) lines.push(texts.rename.joins(shownName(target.name), type));
    const question = { title, lines, yes: texts.actions.rename, isHarmless: true };
    if (lines.length && !(await isConfirmed(question))) return;
    rename({ place, seen: asPublished(place, row.loaded) }, { place: target, seen });
    close(keyOf(target));
  };
  return (
    <FormDialog
      title={title}
      submit={texts.actions.rename}
      // A rename closes the dialog itself, with the new key.
      onSubmit={() => submit().then(() => false)}
      fieldOf={() => "name"}
      onClose={() => close(row.key)}
    >
      <Field
        name="name"
        label={texts.rename.name}
        value={typedName()}
        hint={texts.rename.help(shownName(zone))}
        onChange={(text) => keepInput({ id, label: title, text, href: location.hash })}
        required
      />
    </FormDialog>
  );
}
