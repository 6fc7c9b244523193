// The command that adds a node, until the node has joined.
import { useState } from "preact/hooks";
import type { JoinToken, Member } from "../api";
import { t } from "../texts";
import { Command } from "./command";
import { time } from "./revision";

const PLACE = /\bADDRESS:/g;
const focus = (field: HTMLElement | null) => field?.focus();

/** Return *text* as it stands before a port in a shell; undefined if it is no IP address. */
function hostOf(text: string): string | undefined {
  if (/^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/.test(text)) return text;
  return /^[\da-f:]+$/i.test(text) && URL.canParse(`http://[${text}]`) ? `'[${text}]'` : undefined;
}

export function NewNode({ token, members, onClose }: { token: JoinToken; members: Member[]; onClose: () => void }) {
  const [address, setAddress] = useState("");
  const { id, command, expires_at_ms } = token;
  if (!id || !command) return null;
  const member = members.find((each) => each.id === id);
  const isElsewhere = command.search(PLACE) >= 0;
  const host = hostOf(address.trim());
  const isIn = member?.role === "voter";
  const isOver = !member && Date.now() > expires_at_ms;
  return (
    <aside class="new-node">
      <header>
        <h2>{t.cluster.adding(id)}</h2>
        <button class="quiet" onClick={onClose}>{t.close}</button>
      </header>
      {!member && !isOver && (
        <>
          {isElsewhere && (
            <label>
              {t.cluster.machine}
              <input ref={focus} value={address} placeholder="192.0.2.4" onInput={(event) => setAddress(event.currentTarget.value)} />
            </label>
          )}
          {(!isElsewhere || host) && (
            <>
              <p>{isElsewhere ? t.cluster.runThere : t.cluster.runHere}</p>
              <Command text={command.replace(PLACE, `${host}:`)} isNext={!isElsewhere} />
              <p class="dim">{t.cluster.token(time(expires_at_ms))}</p>
            </>
          )}
        </>
      )}
      <p role="status" class={isIn ? "come" : isOver ? "warning" : "dim"}>
        {isIn ? t.cluster.joined(id) : member ? t.cluster.copying(id) : isOver ? t.cluster.expired : t.cluster.waiting(id)}
      </p>
    </aside>
  );
}
