// A dialog with a form, which shows each of the node's problems beside the field that caused it.
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, type Problem } from "../api";
import { t } from "../texts";
import { Dialog } from "./dialog";
import { Problems, problemsOf } from "./loading";
import { VERBATIM } from "./verbatim";

type Located = Problem & { field?: string | undefined };

const FormProblems = createContext<Located[]>([]);

/** Return whether the node has refused what was typed, and not the user or the moment. */
const isAboutInput = (error: unknown): boolean =>
  error instanceof ApiError && [400, 409, 422].includes(error.status);

export const textOf = (fields: FormData, name: string): string =>
  String(fields.get(name) ?? "").trim();

type Props = {
  title: string;
  /** The label of the main button. */
  submit?: string;
  /** More buttons. The name and value of the one that was clicked are among the fields. */
  buttons?: ComponentChildren;
  /** The dialog closes afterwards, unless this throws or returns false. */
  onSubmit: (fields: FormData) => Promise<unknown>;
  /** Returns the name of the field that a problem is about. */
  fieldOf?: (problem: Problem) => string | undefined;
  onClose: () => void;
  isWide?: boolean;
  children: ComponentChildren;
};

export function FormDialog({ title, isWide = false, ...props }: Props) {
  return (
    <Dialog title={title} onClose={props.onClose} isWide={isWide}>
      <DialogForm {...props} />
    </Dialog>
  );
}

/** The form alone, for a dialog that has more than one. */
export function DialogForm(props: Omit<Props, "title" | "isWide">) {
  const form = useRef<HTMLFormElement>(null);
  const [problems, setProblems] = useState<Located[]>([]);
  const [isBusy, setBusy] = useState(false);
  useLayoutEffect(() => {
    const first = form.current?.querySelector<HTMLInputElement>("input, textarea");
    first?.setAttribute("autofocus", "");
    first?.select();
  }, []);
  useEffect(() => {
    form.current?.querySelector<HTMLElement>("[aria-invalid=true]")?.focus();
  }, [problems]);
  const locate = (problem: Problem): Located => {
    const field = props.fieldOf?.(problem);
    return field && form.current?.elements.namedItem(field) ? { ...problem, field } : problem;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    setBusy(true);
    try {
      const fields = new FormData(event.target as HTMLFormElement, event.submitter);
      if ((await props.onSubmit(fields)) === false) setProblems([]);
      else props.onClose();
    } catch (error) {
      setProblems(isAboutInput(error) ? problemsOf(error).map(locate) : problemsOf(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <form ref={form} onSubmit={submit}>
      <FormProblems.Provider value={problems}>{props.children}</FormProblems.Provider>
      <Problems of={problems.filter(({ field }) => !field)} />
      <fieldset class="form-buttons" disabled={isBusy}>
        <button type="submit" class="main">
          {props.submit ?? t.save}
        </button>
        {props.buttons}
        <button type="button" class="quiet" onClick={props.onClose}>
          {t.cancel}
        </button>
      </fieldset>
    </form>
  );
}

type FieldProps = {
  name: string;
  label: string;
  /** The value with which the field starts. */
  value?: string | null | undefined;
  hint?: string;
  placeholder?: string;
  type?: "time";
  suggestions?: string[];
  required?: boolean;
  pattern?: string;
  /** Makes the field a text area of this height. */
  rows?: number;
  /** Makes the field a choice: values, each alone or with its label. */
  options?: (string | [value: string, label: string])[];
  onChange?: (value: string) => void;
};

/** A labelled field. In a `FormDialog`, it also shows its problems. */
export function Field(props: FieldProps) {
  const { label, value, hint, rows, options, suggestions, onChange, ...rest } = props;
  const id = useId();
  const pairs = options?.map((each) => (typeof each === "string" ? [each, each] : each));
  const [text, setText] = useState(value ?? pairs?.[0]?.[0] ?? "");
  const problems = useContext(FormProblems)
    .filter(({ field }) => field === rest.name)
    .map((problem) => (problem.where ? { ...problem, where: label } : problem));
  const shared = {
    ...rest,
    id,
    value: text,
    "aria-invalid": problems.length > 0,
    "aria-describedby": `${id}-notes`,
    onInput: (event: Event) => {
      const { value: typed } = event.target as HTMLInputElement;
      setText(typed);
      onChange?.(typed);
    },
  };
  const choices = pairs?.map(([key, title]) => (
    <option key={key} value={key}>
      {title}
    </option>
  ));
  return (
    <div class="form-field">
      <label for={id}>{label}</label>
      {choices && <select {...shared}>{choices}</select>}
      {rows && <textarea {...VERBATIM} {...shared} rows={rows} />}
      {!choices && !rows && <input {...VERBATIM} {...shared} list={suggestions && `${id}-list`} />}
      <div id={`${id}-notes`}>
        {hint && <small>{hint}</small>}
        <Problems of={problems} />
      </div>
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
      )}
    </div>
  );
}

export function Checkbox(props: { name: string; label: string; isChecked?: boolean | undefined }) {
  return (
    <label>
      <input type="checkbox" name={props.name} defaultChecked={props.isChecked ?? false} />
      {props.label}
    </label>
  );
}
