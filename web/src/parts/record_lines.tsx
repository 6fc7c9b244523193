// Records that go and come, as the history shows them.
import { readable } from "../wording";

/** With *hasSentences*, the lines that are no records are shown as text. */
export function RecordLines({ lines, hasSentences }: { lines: string[]; hasSentences?: boolean }) {
  return (
    <>
      {lines.map((line, n) => {
        const kind = line.startsWith("-") ? "gone" : line.startsWith("+") ? "come" : "";
        return hasSentences && !kind ? <p key={n} class="sentence">{readable(line)}</p> : <code key={n} class={kind}>{line}</code>;
      })}
    </>
  );
}
