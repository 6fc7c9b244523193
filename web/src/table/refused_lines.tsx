// The pasted lines that the node can't read, each in a field in which it can be corrected.
import { useId, useState } from "preact/hooks";
import { Problems } from "../parts/loading";
import { VERBATIM } from "../parts/verbatim";
import type { Note } from "../reading";
import { texts } from "../texts/records";

type Props = { text: string; problems: Note[]; onChange: (text: string) => void };

export function RefusedLines({ text, problems, onChange }: Props) {
  const id = useId();
  // A corrected line stays, because the user may still be typing in it.
  const [edited, setEdited] = useState({ text, numbers: [] as number[] });
  const kept = edited.text === text ? edited.numbers : [];
  const lines = text.split(/\r\n?|[\n\u2028\u2029]/);
  const numbers = [...new Set([...kept, ...problems.flatMap(({ line }) => line ?? [])])]
    .filter((number) => number <= lines.length)
    .sort((one, other) => one - other);
  if (!numbers.length) return null;
  const correct = (number: number, line: string) => {
    const changed = lines.with(number - 1, line).join("\n");
    setEdited({ text: changed, numbers: [...new Set([...kept, number])] });
    onChange(changed);
  };
  return (
    <div class="refused-lines">
      {numbers.map((number) => {
        const own = problems.filter(({ line }) => line === number);
        return (
          <div key={number}>
            <label>
              {texts.paste.line(number)}
              <input
                {...VERBATIM}
                value={lines[number - 1]}
                aria-invalid={own.length > 0}
                aria-describedby={`${id}-${number}`}
                onInput={(event) => correct(number, event.currentTarget.value)}
              />
            </label>
            <div id={`${id}-${number}`}>
              <Problems of={own} />
            </div>
          </div>
        );
      })}
    </div>
  );
}
