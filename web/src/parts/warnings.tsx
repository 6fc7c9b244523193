// Warnings about input that is valid, but probably not what the user meant.
import { type Problem, sentence } from "../api";
import { texts } from "../texts/drafts";
import { readable } from "../wording";

export function Warnings({ of }: { of: Problem[] }) {
  if (!of.length) return null;
  return (
    <div class="cautions" role="status">
      {[...new Set(of.map(sentence))].map((text) => (
        <p key={text}>{texts.warning(readable(text))}</p>
      ))}
    </div>
  );
}
