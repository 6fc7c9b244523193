// Asks what a new node is for, and leads through the steps of that purpose.
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { get, may, readsAll, type Status } from "../api";
import type { KnownList } from "../blocking";
import { digCommand } from "../dns_address";
import { changes } from "../live";
import { link } from "../route";
import { changeSetup, type Instruction, type Setup } from "../setup";
import { t } from "../texts";
import { texts } from "../texts/setup";
import { Command } from "./command";
import { ImportServer } from "./import_server";
import { Problems, useAction, useLoad } from "./loading";

type Step = "question" | "ads" | "connect" | "zones" | "import" | "closed";

const KEY = "setup";
const RELOAD_MS = 3000;
const FIRST_LIST = "hagezi-normal";

/** Null: the question is asked only on the first run. */
const step = signal(localStorage.getItem(KEY) as Step | null);

function go(next: Step | null): void {
  step.value = next;
  // Connecting devices may take a restart of the node, and a new login.
  if (next === "connect" || next === "closed") localStorage.setItem(KEY, next);
  else localStorage.removeItem(KEY);
}

const maySetUp = () => may("settings") && readsAll();

function StepButton({ to, children }: { to: Step | null; children: string }) {
  return (
    <button type="button" onClick={() => go(to)}>
      {children}
    </button>
  );
}

export function SetupButton() {
  const open = () => {
    go("question");
    document.querySelector("main")?.scrollTo(0, 0);
  };
  return maySetUp() ? (
    <button type="button" class="quiet" onClick={open}>
      {texts.open}
    </button>
  ) : null;
}

export function FirstRun() {
  // Decided once, so that allowing refused clients does not take the question away.
  const [isInUse, setInUse] = useState<boolean>();
  const isWanted = maySetUp() && (step.value ? step.value !== "closed" : !isInUse);
  const { value: setup, reload } = useLoad(async () => {
    if (!isWanted) return undefined;
    const found = await get<Setup>("/v1/setup");
    setInUse((before) => before ?? !found.is_first_run);
    return found;
  }, [isWanted, step.value, changes.value[0]?.revision]);
  if (!isWanted || !setup) return null;
  return (
    <section class="first setup">
      {step.value === "connect" && !setup.is_first_run ? (
        <Connect setup={setup} reload={reload} />
      ) : step.value === "ads" || step.value === "connect" ? (
        <AdsForm setup={setup} />
      ) : step.value === "zones" ? (
        <ZoneSteps setup={setup} />
      ) : (
        <Question />
      )}
      {step.value === "import" && (
        <ImportServer onClose={() => go(setup.is_blocking ? "connect" : null)} />
      )}
    </section>
  );
}

function Question() {
  return (
    <>
      <h2>{texts.question}</h2>
      <div class="purposes">
        {Object.entries(texts.purposes).map(([name, [title, more]]) => (
          <button
            type="button"
            key={name}
            disabled={name === "import" && !may("all")}
            onClick={() => go(name as Step)}
          >
            <b>{title}</b> <span class="dim">{more}</span>
          </button>
        ))}
      </div>
      <div class="tools">
        <StepButton to="closed">{texts.later}</StepButton>
      </div>
    </>
  );
}

function AdsForm({ setup }: { setup: Setup }) {
  const lists = useLoad(() => get<{ lists: KnownList[] }>("/v1/blocking/catalog"), []).value?.lists;
  const purpose = lists?.find(({ id }) => id === FIRST_LIST)?.purpose;
  const [upstream, setUpstream] = useState(setup.is_first_run ? "quad9" : "");
  const [isOwnList, setOwnList] = useState(false);
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    const items = (name: string) => String(data.get(name) ?? "").match(/[^\s,]+/g) ?? [];
    void run(async () => {
      const choices = {
        networks: items("networks"),
        upstreams: items(upstream === "other" ? "servers" : "upstream"),
        lists: isOwnList ? [String(data.get("address")).trim()] : items("list"),
        query_log: data.has("log") || null,
      };
      await changeSetup("ads", choices, event.submitter?.getAttribute("name") === "force");
      go("connect");
    });
  };
  return (
    <form onSubmit={submit}>
      <h2>{texts.purposes.ads[0]}</h2>
      <label>
        {texts.networks}
        <input
          name="networks"
          required
          autocapitalize="none"
          placeholder="192.168.1.0/24"
          defaultValue={setup.networks.join(", ")}
        />
      </label>
      <label>
        {texts.upstream}
        <select
          name="upstream"
          value={upstream}
          onChange={(event) => setUpstream(event.currentTarget.value)}
        >
          {!setup.is_first_run && <option value="">{texts.unchanged}</option>}
          {Object.entries(texts.upstreams).map(([id, title]) => (
            <option key={id} value={id}>
              {title}
            </option>
          ))}
        </select>
      </label>
      {upstream === "other" && (
        <label>
          {texts.servers}
          <input
            name="servers"
            required
            autocapitalize="none"
            placeholder="tls://dns.example.net"
          />
        </label>
      )}
      <label>
        {texts.list}
        <select name="list" onChange={(event) => setOwnList(event.currentTarget.value === "other")}>
          {lists
            ?.filter((each) => each.purpose === purpose)
            .map(({ id, title }) => (
              <option key={id} value={id}>
                {title}
              </option>
            ))}
          {lists && <option value="other">{texts.otherList}</option>}
        </select>
      </label>
      {isOwnList && (
        <label>
          {texts.listAddress}
          <input name="address" type="url" required placeholder="https://lists.example/ads.txt" />
        </label>
      )}
      <label>
        <input type="checkbox" name="log" />
        {texts.log}
      </label>
      <Problems of={problems} />
      <small>{texts.undoable}</small>
      <div class="tools">
        <button type="submit" class="main" disabled={isBusy}>
          {texts.start}
        </button>
        {problems.some(({ pointer }) => pointer === "/force") && (
          <button type="submit" name="force" disabled={isBusy}>
            {texts.force}
          </button>
        )}
        <StepButton to="question">{texts.back}</StepButton>
      </div>
    </form>
  );
}

function Instructions({ of }: { of: Instruction[] }) {
  return (
    <>
      {of.map(({ text, code }) => (
        <div key={text}>
          <p>{text}</p>
          {code && <Command text={code} />}
        </div>
      ))}
    </>
  );
}

function Connect({ setup, reload }: { setup: Setup; reload: () => void }) {
  const { listening, router, clients } = setup;
  useEffect(() => {
    const timer = setInterval(() => document.hidden || reload(), RELOAD_MS);
    return () => clearInterval(timer);
  }, [reload]);
  return (
    <>
      <h2>{texts.connect}</h2>
      <Instructions of={listening.length ? listening : router} />
      {!listening.length && (
        <p role="status" class={clients?.length ? "arrival arrived" : "arrival"}>
          {!clients ? texts.unlisted : clients.length ? texts.arrived(clients) : texts.waiting}
        </p>
      )}
      <div class="tools">
        <StepButton to="closed">{clients?.length ? texts.done : t.close}</StepButton>
        <a href={link("blocking")}>{texts.blocking}</a>
      </div>
    </>
  );
}

function ZoneSteps({ setup }: { setup: Setup }) {
  const [zone, record, question] = t.home.steps;
  const status = useLoad(() => get<Status>("/v1/status"), []).value;
  return (
    <>
      <h2>{t.home.first}</h2>
      <ol>
        <li>{may("create") ? <a href={link("zones")}>{zone}</a> : zone}</li>
        <li>{record}</li>
        <li>
          {question} <code>{digCommand(status, "www.example.com")}</code>
        </li>
      </ol>
      <Instructions of={setup.listening} />
      <div class="tools">
        <StepButton to={setup.is_first_run ? null : "closed"}>
          {setup.is_first_run ? texts.back : texts.done}
        </StepButton>
      </div>
    </>
  );
}
