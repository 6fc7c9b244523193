// The menu of a row (the "menu button" pattern of the ARIA Authoring Practices). It is a popover, so
// the browser closes it at Escape or a click elsewhere, and no table or dialog cuts it off.
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { withShownNames } from "../reading";
import { texts } from "../texts/entries";

export type Action = { label: string; isDangerous?: boolean } & (
  | { run: () => unknown }
  | { href: string }
);

const GAP_PX = 4;

/** Put *menu* below its *button*, or above it if there is no room. */
function place(menu: HTMLElement, button: HTMLElement): void {
  const { top, bottom, right } = button.getBoundingClientRect();
  const fitsBelow = bottom + menu.offsetHeight + GAP_PX < innerHeight;
  menu.style.top = `${fitsBelow ? bottom : Math.max(GAP_PX, top - menu.offsetHeight)}px`;
  menu.style.left = `${Math.max(GAP_PX, right - menu.offsetWidth)}px`;
}

type Props = { of: (Action | false | undefined)[]; label: string; tabIndex?: number };

/** *label* names the row for screen readers. */
export function RowMenu(props: Props) {
  const actions = props.of.filter((action) => typeof action === "object");
  const id = useId();
  const button = useRef<HTMLButtonElement>(null);
  const menu = useRef<HTMLDivElement>(null);
  const [isOpen, setOpen] = useState(false);
  const items = () => [...(menu.current?.children ?? [])] as HTMLElement[];
  useLayoutEffect(() => {
    if (!isOpen) return;
    const follow = () => menu.current && button.current && place(menu.current, button.current);
    follow();
    items()[0]?.focus({ preventScroll: true });
    addEventListener("scroll", follow, true);
    return () => removeEventListener("scroll", follow, true);
  }, [isOpen]);
  const close = () => {
    menu.current?.hidePopover();
    button.current?.focus({ preventScroll: true });
  };
  const onKeyDown = (event: KeyboardEvent) => {
    // The table around the menu has its own use for these keys.
    if (/^(Arrow|Page|Home|End)/.test(event.key)) {
      event.stopPropagation();
      event.preventDefault();
    }
    if (event.key === "Tab") close();
    const all = items();
    const at = all.indexOf(event.target as HTMLElement);
    const next = { ArrowDown: (at + 1) % all.length, ArrowUp: at - 1, Home: 0, End: -1 }[event.key];
    if (next !== undefined) all.at(next)?.focus();
  };
  const item = (action: Action) => {
    const shared = { role: "menuitem", tabIndex: -1, children: action.label } as const;
    if ("href" in action) return <a href={action.href} onClick={close} {...shared} />;
    const run = () => {
      close();
      action.run();
    };
    const kind = action.isDangerous ? "danger" : "";
    return <button type="button" class={kind} onClick={run} {...shared} />;
  };
  if (!actions.length) return null;
  return (
    <span class="row-menu">
      <button
        type="button"
        class="quiet"
        ref={button}
        popovertarget={id}
        tabIndex={props.tabIndex}
        aria-label={texts.menuOf(withShownNames(props.label))}
        aria-haspopup="menu"
        aria-expanded={isOpen}
      />
      <div
        id={id}
        ref={menu}
        popover="auto"
        role="menu"
        aria-label={props.label}
        onToggle={(event) => setOpen(event.newState === "open")}
        onKeyDown={onKeyDown}
      >
        {isOpen && actions.map(item)}
      </div>
    </span>
  );
}
