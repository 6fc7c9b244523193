// The parts of the header that lead elsewhere: the skip link, screens, guide and node's health.
import { useEffect, useState } from "preact/hooks";
import { guideOf, type Topic } from "../guides";
import { alarms, isConnected } from "../live";
import { link, route } from "../route";
import { refused } from "../setup";
import { t } from "../texts";
import { texts } from "../texts/home";
import { texts as setup } from "../texts/setup";
import { readable } from "../wording";

type Name = keyof typeof t.screens;

/** The first tab stop. It leads to the element that the screen marks, or else to its beginning. */
export function SkipLink() {
  const skip = () =>
    (
      document.querySelector<HTMLElement>("main [data-skip-target]") ??
      document.querySelector("main")
    )?.focus();
  return (
    <button type="button" class="skip" onClick={skip}>
      {texts.header.skip}
    </button>
  );
}

/** Move the focus among the links of the element that handles *event*. */
function moveFocus(event: KeyboardEvent): void {
  const links = [...(event.currentTarget as HTMLElement).querySelectorAll("a")];
  const at = links.indexOf(document.activeElement as HTMLAnchorElement);
  const targets: Record<string, number> = {
    ArrowLeft: at - 1,
    ArrowUp: at - 1,
    ArrowRight: at + 1,
    ArrowDown: at + 1,
    Home: 0,
    End: -1,
  };
  const target = targets[event.key];
  if (target === undefined || event.altKey) return;
  event.preventDefault();
  links.at(target % links.length)?.focus();
}

/** The links to the *screens*: one tab stop, with arrow keys. On a phone, they are a menu. */
export function Navigation({ screens, current }: { screens: Name[]; current: Name }) {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [route.value]);
  useEffect(() => {
    if (!isOpen) return;
    const close = (event: Event) => {
      if (
        event instanceof KeyboardEvent
          ? event.key === "Escape"
          : !(event.target as Element).closest(".menu")
      )
        setOpen(false);
    };
    const listening = new AbortController();
    for (const kind of ["click", "keydown"])
      addEventListener(kind, close, { signal: listening.signal });
    return () => listening.abort();
  }, [isOpen]);
  const tabStop = screens.includes(current) ? current : screens[0];
  return (
    <nav aria-label={t.navigation}>
      <button
        type="button"
        class="menu"
        aria-expanded={isOpen}
        aria-label={texts.header.menu(t.screens[current])}
        onClick={() => setOpen(!isOpen)}
      >
        {t.screens[current]}
      </button>
      <div role="toolbar" aria-label={t.navigation} onKeyDown={moveFocus}>
        {screens.map((name) => (
          <a
            key={name}
            href={link(name)}
            aria-current={name === current ? "page" : undefined}
            tabIndex={name === tabStop ? 0 : -1}
          >
            {t.screens[name]}
          </a>
        ))}
      </div>
    </nav>
  );
}

/** The link to the guide for the screen. In a narrow window, it is a question mark. */
export function GuideLink({ topic }: { topic: Topic }) {
  return (
    <a
      class="guide"
      href={guideOf(topic, route.value)}
      target="_blank"
      rel="noopener"
      title={texts.header.guide}
      aria-label={texts.header.help}
    >
      {texts.header.help}
    </a>
  );
}

/** A dot that leads to the alarms. It is a tab stop only while there are any. */
export function Health() {
  const refusals = refused.value.length ? [{ summary: setup.refused }] : [];
  const found = isConnected.value && alarms.value ? [...alarms.value, ...refusals] : undefined;
  const [kind, label] = !found
    ? ["unknown", texts.header.unknown]
    : found.length
      ? ["warning", t.problems(found.length)]
      : ["", t.healthy];
  return (
    <a
      class={`health ${kind}`}
      href="#/"
      title={found?.map(({ summary }) => readable(summary)).join("\n") || label}
      tabIndex={found?.length ? 0 : -1}
    >
      ●<span class="only-read">{label}</span>
    </a>
  );
}
