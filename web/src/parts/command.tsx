import { useEffect, useRef, useState } from "preact/hooks";
import { copyText } from "../clipboard";
import { t } from "../texts";

/** A command for a shell, with a button that copies it; that takes the focus if it *isNext*. */
export function Command({ text, isNext }: { text: string; isNext?: boolean }) {
  const shown = useRef<HTMLPreElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const [copied, setCopied] = useState("");
  useEffect(() => void (isNext && button.current?.focus()), []);
  const copy = async () => {
    if (await copyText(text, shown.current!)) setCopied(text);
  };
  return (
    <div class="command">
      <pre ref={shown}>{text}</pre>
      <button ref={button} onClick={copy}>
        {copied === text ? t.copied : t.copy}
      </button>
    </div>
  );
}
