// Moves the records of a row to another name.
import { useLayoutEffect, useRef } from "preact/hooks";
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
import { Dialog } from "../parts/dialog";
import { Problems, useAction } from "../parts/loading";
import { isConfirmed } from "../parts/question";
import { VERBATIM } from "../parts/verbatim";
import { readRecords, shownName } from "../reading";
import { t } from "../texts";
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
  const { problems, isBusy, run } = useAction();
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current?.select(), []);
  const close = (key: string) => {
    discardInput(id);
    onClose(key);
  };

  const submit = async () => {
    const { type, view } = place;
    const name = typedName();
    const reading = await track(readRecords(zone, { name, type, view, values: [] }));
    // The user may have cancelled or typed on meanwhile.
    if (!field.current || name !== typedName()) return;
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
    <Dialog title={title} onClose={() => close(row.key)}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void run(submit);
        }}
      >
        <label>
          {texts.rename.name}
          <input
            {...VERBATIM}
            ref={field}
            autofocus
            required
            value={typedName()}
            aria-invalid={problems.length > 0}
            onInput={({ currentTarget: { value } }) =>
              keepInput({ id, label: title, text: value, href: location.hash })
            }
          />
        </label>
        <p class="dim">{texts.rename.help(shownName(zone))}</p>
        <Problems of={problems} />
        <div class="tools">
          <button type="submit" class="main" disabled={isBusy}>
            {texts.actions.rename}
          </button>
          <button type="button" onClick={() => close(row.key)}>
            {t.cancel}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
