import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { withShownNames } from "../reading";
import { t } from "../texts";

/** A modal dialog, which Escape closes. */
export function Dialog(props: { title: string; onClose: () => void; children: ComponentChildren; isWide?: boolean }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    // Browsers give the focus back only if a dialog is closed, not if it is removed.
    return () => void setTimeout(() => document.activeElement === document.body && opener?.focus({ preventScroll: true }));
  }, []);
  const title = withShownNames(props.title);
  return (
    <dialog ref={dialog} class={props.isWide ? "wide" : ""} aria-label={title} onClose={props.onClose}>
      <header>
        <h2>{title}</h2>
        <button class="quiet" aria-label={t.close} onClick={() => dialog.current?.close()}>
          ✕
        </button>
      </header>
      {props.children}
    </dialog>
  );
}
