// The panel below an open row: a form for its values, TTL and comment.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import {
  beforePublish,
  discardInput,
  draftAt,
  EMPTY,
  edit,
  inputAt,
  isEmpty,
  justPublished,
  keyOf,
  readContent,
  WHOLE_NAME,
} from "../drafts";
import { Problems, useLoad } from "../parts/loading";
import { VERBATIM } from "../parts/verbatim";
import { Warnings } from "../parts/warnings";
import { fieldsOf, type Note, shownValue } from "../reading";
import { SINGLE } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/records";
import {
  type Action,
  Actions,
  changeRow,
  fromBase,
  type Table,
  titleOf,
  whyReadOnly,
} from "./actions";
import { DraftProblems, PtrOffer } from "./advice";
import { useForm } from "./editing";
import { blankValue, contentFrom, type FormValue, inputIdOf, pastedValues } from "./editor_form";
import { describer } from "./record_row";
import type { Row } from "./rows";

type Props = {
  row: Row;
  table: Table;
  /** The `data-field` of the part of the row that was clicked. Its input gets the focus. */
  field: string | undefined;
  /** The view takes nothing from the base zone at this name. */
  isNameHidden: boolean;
  onClose: () => void;
};

export function Editor(props: Props) {
  const { row, table, onClose } = props;
  const reason = whyReadOnly(row.place, table);
  if (reason) {
    const { records, disabled, comment } = row.content;
    const values = [...records, ...disabled].map(describer(row));
    return (
      <Panel {...props} actions={[]}>
        <pre>{values.map(({ display }) => display).join("\n")}</pre>
        {comment && <p>{comment}</p>}
        <p class="dim">{reason}</p>
      </Panel>
    );
  }
  if (row.place.type !== WHOLE_NAME) return <RecordForm {...props} />;
  const showAgain = () => {
    changeRow(row, () => EMPTY);
    onClose();
  };
  return (
    <Panel
      {...props}
      actions={draftAt(row.place) ? [] : [{ label: t.views.toBase, run: showAgain }]}
    >
      <p>{t.views.nameHidden}</p>
    </Panel>
  );
}

type PanelProps = Props & {
  actions: Action[];
  children: ComponentChildren;
  /** Makes the edit a pending change, and returns whether that has succeeded. */
  keep?: () => Promise<boolean>;
};

function Panel(props: PanelProps) {
  const { row, table, keep, onClose } = props;
  const box = useRef<HTMLFieldSetElement>(null);
  useLayoutEffect(() => {
    const find = (selector: string) => box.current?.querySelector<HTMLElement>(selector);
    const clicked = props.field && find(`[data-field="${props.field}"] :is(input, textarea)`);
    const first = clicked || find("input, .closing button");
    first?.focus({ preventScroll: true });
    if (first instanceof HTMLInputElement) first.select();
  }, []);

  // The editor closes when its change is published, unless the user has typed more since.
  const published = justPublished.value.find(({ place }) => keyOf(place) === row.key);
  const publishedEarlier = useRef(published);
  useLayoutEffect(() => {
    const isFinished = !draftAt(row.place) && !inputAt(inputIdOf(row.place));
    if (published && published !== publishedEarlier.current && isFinished) onClose();
  }, [published]);

  const finish = async () => {
    // The user may have opened another row while the node was reading.
    if ((await keep?.()) && box.current) onClose();
  };
  const cancel = () => {
    discardInput(inputIdOf(row.place));
    onClose();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const isInField = (event.target as HTMLElement).matches("input, textarea");
    const isFinishing = event.key === "Enter" && isInField && !event.ctrlKey && !event.shiftKey;
    if (event.isComposing || !(isFinishing || event.key === "Escape")) return;
    event.preventDefault();
    if (isFinishing) void finish();
    else cancel();
  };
  return (
    <fieldset
      class="editor"
      ref={box}
      aria-label={titleOf(row.place, table.zone)}
      onKeyDown={onKeyDown}
    >
      {props.children}
      <footer>
        <Actions of={props.actions} />
        <div class="closing">
          {keep && (
            <button type="button" class="main" title="Enter" onClick={finish}>
              {texts.editor.keep}
            </button>
          )}
          <button type="button" title="Escape" onClick={cancel}>
            {keep ? t.cancel : t.close}
          </button>
        </div>
      </footer>
    </fieldset>
  );
}

/** Returns the actions that only a view has, and a sentence about the base zone's records. */
function useViewActions({ row, table, isNameHidden, onClose }: Props) {
  const { place, content } = row;
  const hasBase = Boolean(place.view) && !isNameHidden;
  const base = useLoad(
    async () => (hasBase ? readContent({ ...place, view: undefined }) : EMPTY),
    [hasBase],
  );
  if (!place.view) return { actions: [], problems: [] };
  const actions: Action[] = [];
  const offer = (label: string, change: () => void) => {
    const run = () => {
      discardInput(inputIdOf(place));
      change();
      onClose();
    };
    actions.push({ label, run });
  };
  const inBase = base.value;
  if (inBase?.records.length) {
    if (!content.state) offer(t.views.hide, () => changeRow(row, () => fromBase(inBase, "hidden")));
    const update = () => ({ ...EMPTY, state: "hidden" as const });
    if (place.name !== table.zone) {
      offer(t.views.hideName, () =>
        edit({ place: { ...place, type: WHOLE_NAME }, seen: EMPTY, update }),
      );
    }
  }
  if (inBase && hasBase && content.state !== "base" && (content.state || !isEmpty(content))) {
    offer(t.views.toBase, () => changeRow(row, () => fromBase(inBase, "base")));
  }
  const values = inBase?.records.map((data) => shownValue(place.type, data).display).join(", ");
  const sentence = isNameHidden ? t.views.nameHidden : inBase && t.views.inBase(values);
  return { actions, sentence, problems: base.problems };
}

/** Lets Publish finish the edit, unless the user has since typed in another part of the table. */
function useKeepOnPublish(keep: () => Promise<boolean>): void {
  useLayoutEffect(() => {
    let isEditing = true;
    const follow = ({ target }: Event) => {
      const element = target as HTMLElement;
      if (element.matches("main :is(input, textarea)")) isEditing = element.matches(".editor *");
    };
    document.addEventListener("input", follow);
    const removeHook = beforePublish(() => isEditing && keep());
    return () => {
      document.removeEventListener("input", follow);
      removeHook();
    };
  }, []);
}

function RecordForm(props: Props) {
  const { place, loaded } = props.row;
  const { form, change, keep, reading, isRead, input } = useForm(props.row);
  useKeepOnPublish(keep);
  const view = useViewActions(props);
  const labels = texts.editor;
  const isSoa = place.type === "SOA";
  const notes: Note[] = input ? (reading?.problems ?? []) : [];
  const problems = !notes.length && input?.problem ? [{ detail: input.problem }] : notes;

  const values = useRef<HTMLDivElement>(null);
  const isAdding = useRef(false);
  const addValue = () => {
    isAdding.current = true;
    change((now) => ({ values: [...now.values, blankValue(fieldsOf(place.type).length)] }));
  };
  useLayoutEffect(() => {
    if (isAdding.current) values.current?.lastElementChild?.querySelector("input")?.focus();
    isAdding.current = false;
  }, [form.values.length]);

  const isAddress = !place.view && (place.type === "A" || place.type === "AAAA");
  // PTR records are offered for the addresses that the user entered, or else for the only one.
  const records = reading ? contentFrom(form, reading.values, reading.ttl).records : [];
  const published = (draftAt(place)?.before ?? props.row.content).records;
  const reversible = records.filter((data) => records.length === 1 || !published.includes(data));
  const mayBecomePool = isAddress && loaded.records.length > 0 && !draftAt(place) && !input;
  const poolActions = mayBecomePool
    ? [{ label: t.pools.make, href: link("pools", place.name, "new") }]
    : [];
  return (
    <Panel {...props} actions={[...view.actions, ...poolActions]} keep={keep}>
      <div class="values" ref={values}>
        {form.values.map((value, index) => (
          <ValueFields
            key={index}
            type={place.type}
            value={value}
            index={index}
            hasButtons={form.values.length > 1}
            problems={notes.filter((note) => note.field === "value" && note.index === index)}
            onChange={(update) =>
              change((now) => ({
                values: now.values.flatMap((each, at) => (at === index ? update(each) : [each])),
              }))
            }
          />
        ))}
      </div>
      {isSoa && <p class="dim">{labels.soaHelp}</p>}
      <div class="extras">
        {!isSoa && !SINGLE.includes(place.type) && (
          <button type="button" class="quiet" onClick={addValue}>
            + {labels.another}
          </button>
        )}
        {isAddress && reading && isRead && !input?.problem && (
          <PtrOffer reading={reading} addresses={reversible} keepAddress={keep} />
        )}
      </div>
      <div class="fields">
        <label class="short" data-field="ttl">
          {labels.ttl}
          <input
            {...VERBATIM}
            value={form.ttl}
            placeholder={String(reading?.default_ttl ?? "")}
            aria-invalid={notes.some((note) => note.field === "ttl")}
            onInput={({ currentTarget: { value } }) => change(() => ({ ttl: value }))}
          />
        </label>
        {!place.view && (
          <label data-field="comment">
            {labels.comment}
            <textarea
              class="comment"
              rows={form.comment.split("\n").length}
              value={form.comment}
              placeholder={labels.commentHint}
              onInput={({ currentTarget: { value } }) => change(() => ({ comment: value }))}
            />
          </label>
        )}
      </div>
      {view.sentence && <p class="dim">{view.sentence}</p>}
      <Problems of={[...problems, ...view.problems]} />
      {!problems.length && <DraftProblems place={place} />}
      <Warnings of={reading?.warnings ?? []} />
    </Panel>
  );
}

type ValueProps = {
  type: string;
  value: FormValue;
  index: number;
  /** A single value needs no buttons of its own: the row's menu does the same. */
  hasButtons: boolean;
  problems: Note[];
  /** `update` returns the values that take the place of this one. */
  onChange: (update: (value: FormValue) => FormValue[]) => void;
};

function ValueFields({ type, value, index, hasButtons, problems, onChange }: ValueProps) {
  // A record that the node has not split into fields is edited as one text.
  const ofType = fieldsOf(type);
  const whole: typeof ofType = [{ label: texts.editor.value, hint: "" }];
  const fields = ofType.length === value.fields.length ? ofType : whole;
  const text = value.fields.join(" ");
  const toggling = value.isDisabled ? texts.actions.enable : texts.actions.disable;
  const buttons: Action[] = [
    { label: toggling, run: () => onChange((now) => [{ ...now, isDisabled: !now.isDisabled }]) },
    { label: texts.editor.removeValue, isDangerous: true, run: () => onChange(() => []) },
  ];
  // An input would join the lines into one value.
  const onPaste = (event: ClipboardEvent) => {
    const lines = pastedValues(event.clipboardData?.getData("text") ?? "");
    if (lines.length < 2) return;
    event.preventDefault();
    const field = event.target as HTMLInputElement;
    const isReplaced = field.selectionStart === 0 && field.selectionEnd === field.value.length;
    const pasted = lines.map((line) => ({ fields: [line], isDisabled: value.isDisabled }));
    onChange((now) => (isReplaced ? pasted : [now, ...pasted]));
  };
  return (
    <div
      class={`fields ${type === "SOA" ? "soa" : ""} ${value.isDisabled ? "off" : ""}`}
      data-field={index}
    >
      {fields.map(({ label, hint, size }, part) => (
        <label key={part} class={type === "SOA" ? "" : size}>
          <span class={index === 0 ? "" : "only-read"}>{label}</span>
          <input
            {...VERBATIM}
            value={value.fields[part]}
            placeholder={hint}
            onPaste={onPaste}
            aria-invalid={problems.some((note) => (note.part ?? part) === part)}
            onInput={({ currentTarget: { value: typed } }) =>
              onChange((now) => [{ ...now, fields: now.fields.with(part, typed) }])
            }
          />
        </label>
      ))}
      {hasButtons && <Actions of={buttons} title={text} />}
    </div>
  );
}
