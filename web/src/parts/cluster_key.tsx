// Rotates the cluster key.
import { useState } from "preact/hooks";
import { ask, type Changed } from "../api";
import { texts } from "../texts/cluster_key";
import { Problems, useAction } from "./loading";
import { isConfirmed } from "./question";

/** The button, and what the node said about the last rotation. */
export function RotateKey({ onRotated }: { onRotated: () => void }) {
  const { problems, isBusy, run } = useAction();
  const [notes, setNotes] = useState<string[]>([]);
  const rotate = async () => {
    if (!(await isConfirmed({ title: texts.sure, lines: texts.means, yes: texts.yes }))) return;
    setNotes([]);
    const { messages = [] } = await ask<Changed>("POST", "/v1/cluster-key/rotate");
    setNotes(messages.filter(({ severity }) => severity === "note").map(({ text }) => text));
    onRotated();
  };
  return (
    <section class="cluster-key">
      <h2>{texts.title}</h2>
      <p class="dim">{texts.help}</p>
      <div class="tools">
        <button type="button" disabled={isBusy} onClick={() => run(rotate)}>
          {texts.rotate}
        </button>
      </div>
      <Problems of={problems} />
      <div role="status">
        {notes.map((note) => (
          <p key={note}>{note}</p>
        ))}
      </div>
    </section>
  );
}
