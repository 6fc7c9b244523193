// Imports another nameserver: choose the source, read the report of a dry run, then import.
import { useState } from "preact/hooks";
import { ApiError, askLong, saveFile } from "../api";
import type { components } from "../openapi";
import { t } from "../texts";
import { texts } from "../texts/import_server";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";

type Schemas = components["schemas"];
type Source = Schemas["ImportRequest"]["source"];
type Outcome = { report: Schemas["ImportReport"]; isDryRun: boolean };
type Form = {
  kind: Source["kind"];
  files: Map<string, File>;
  configuration: string;
  server: string;
  dhcpHost: string;
  url: string;
  key: string;
  replace: boolean;
  force: boolean;
};
type FieldsProps = { form: Form; change: (fields: Partial<Form>) => void };

/** The node's limits. They are checked here too, so that a huge folder is never read. */
const FILES_MAX = 5000;
const UPLOAD_MIB_MAX = 10;
const MAIN_FILE = /(^|\/)((named|nsd|knot|dnsmasq|unbound)\.conf|AdGuardHome\.yaml|dhcp)$/;
const ARCHIVE = /teleporter.*\.(zip|tar|gz)$/;
const EMPTY: Form = {
  kind: "upload",
  files: new Map(),
  configuration: "",
  server: "",
  dhcpHost: "",
  url: "",
  key: "",
  replace: false,
  force: false,
};

function encode([path, file]: [string, File]): Promise<Schemas["UploadedFile"]> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve({ path, content: String(reader.result).split(",")[1] ?? "" });
    reader.onerror = () => reject(new ApiError(0, [{ detail: texts.unreadable(path) }]));
    reader.readAsDataURL(file);
  });
}

async function sourceOf(form: Form): Promise<Source> {
  const { kind, files, configuration, server, dhcpHost, url, key } = form;
  if (kind === "powerdns") return { kind, url: url.trim(), key };
  const octets = [...files.values()].reduce((sum, file) => sum + file.size, 0);
  if (files.size > FILES_MAX || octets > UPLOAD_MIB_MAX * 2 ** 20) {
    throw new ApiError(413, [{ detail: texts.tooLarge }]);
  }
  return {
    kind,
    configuration,
    server: server.trim(),
    dhcp_host: dhcpHost,
    files: await Promise.all([...files].map(encode)),
  };
}

export function ImportServer({ onClose }: { onClose: () => void }) {
  const [form, setForm] = useState(EMPTY);
  const [outcome, setOutcome] = useState<Outcome>();
  const { isBusy, problems, run } = useAction();
  // Only what was checked can be imported, so every change discards the report.
  const change = (fields: Partial<Form>) => {
    setForm((before) => ({ ...before, ...fields }));
    setOutcome(undefined);
  };
  const send = (isDryRun: boolean) =>
    run(async () => {
      setOutcome(undefined);
      const { replace, force } = form;
      const body = { source: await sourceOf(form), dry_run: isDryRun, replace, force };
      setOutcome({ report: await askLong("POST", "/v1/imports", body, () => undefined), isDryRun });
    });
  const check = (event: Event) => {
    event.preventDefault();
    void send(true);
  };
  const Fields = form.kind === "upload" ? UploadFields : PowerDnsFields;
  return (
    <Dialog title={texts.title} onClose={onClose} isWide>
      <form class="import-server" onSubmit={check}>
        <fieldset disabled={isBusy}>
          <div class="tools">
            {(["upload", "powerdns"] as const).map((kind) => (
              <label key={kind}>
                <input
                  type="radio"
                  name="kind"
                  checked={form.kind === kind}
                  onChange={() => change({ kind })}
                />
                {texts.kinds[kind]}
              </label>
            ))}
          </div>
          <Fields form={form} change={change} />
          {(["replace", "force"] as const).map((option) => (
            <label key={option}>
              <input
                type="checkbox"
                checked={form[option]}
                onChange={(event) => change({ [option]: event.currentTarget.checked })}
              />
              {texts[option]}
            </label>
          ))}
        </fieldset>
        <Problems of={problems} />
        <p role="status">{isBusy ? texts.busy : outcome && <b>{summaryOf(outcome)}</b>}</p>
        {outcome?.report.sections.map(({ topic, lines }) => (
          <section key={topic}>
            <h3 class={topic === "gaps" || topic === "not_imported" ? "warning" : ""}>
              {texts.topics[topic]}
            </h3>
            <pre>{lines.join("\n")}</pre>
            {topic === "dhcp" && outcome.report.files?.map(ComposedFile)}
          </section>
        ))}
        <div class="tools">
          <button type="submit" class={outcome ? "" : "main"} disabled={isBusy}>
            {texts.check}
          </button>
          {outcome?.isDryRun && (
            <button type="button" class="main" onClick={() => send(false)}>
              {texts.run}
            </button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

function ComposedFile({ name, text }: Schemas["ImportFile"]) {
  // With a text type, browsers would add .txt to the name.
  const save = () => saveFile(new Blob([text], { type: "application/octet-stream" }), name);
  return (
    <div key={name}>
      <details>
        <summary>{name}</summary>
        <pre>{text}</pre>
      </details>
      <button type="button" onClick={save}>
        {texts.download(name)}
      </button>
    </div>
  );
}

function summaryOf({ report, isDryRun }: Outcome): string {
  const zones = t.count(report.changed.length, "zone");
  return isDryRun ? texts.checked(zones) : texts.imported(zones);
}

function UploadFields({ form, change }: FieldsProps) {
  const add = ({ currentTarget: field }: { currentTarget: HTMLInputElement }) => {
    const files = new Map(form.files);
    for (const file of field.files ?? []) files.set(file.webkitRelativePath || file.name, file);
    field.value = "";
    const paths = [...files.keys()];
    const main =
      paths.find((path) => MAIN_FILE.test(path)) ?? paths.find((path) => ARCHIVE.test(path));
    change({ files, configuration: form.configuration || (main ?? "") });
  };
  return (
    <>
      <p class="dim">{texts.limits(FILES_MAX, UPLOAD_MIB_MAX)}</p>
      <div class="tools">
        <label>
          {texts.addFiles}
          <input type="file" multiple onChange={add} />
        </label>
        <label>
          {texts.addFolder}
          <input
            type="file"
            ref={(field) => field?.setAttribute("webkitdirectory", "")}
            onChange={add}
          />
        </label>
        <span>{t.count(form.files.size, "file")}</span>
        <button
          type="button"
          class="quiet"
          onClick={() => change({ files: new Map(), configuration: "" })}
        >
          {texts.clear}
        </button>
      </div>
      <div class="fields">
        <label>
          {texts.configuration}
          <select
            required
            value={form.configuration}
            onChange={(event) => change({ configuration: event.currentTarget.value })}
          >
            {["", ...form.files.keys()].sort().map((path) => (
              <option key={path} value={path}>
                {path}
              </option>
            ))}
          </select>
        </label>
        <label>
          {texts.server}
          <input
            value={form.server}
            onInput={(event) => change({ server: event.currentTarget.value })}
          />
        </label>
        <label>
          {texts.dhcpHost}
          <input
            value={form.dhcpHost}
            onInput={(event) => change({ dhcpHost: event.currentTarget.value })}
          />
        </label>
      </div>
    </>
  );
}

function PowerDnsFields({ form, change }: FieldsProps) {
  return (
    <div class="fields">
      <label>
        {texts.url}
        <input
          type="url"
          required
          placeholder="http://192.0.2.53:8081"
          value={form.url}
          onInput={(event) => change({ url: event.currentTarget.value })}
        />
      </label>
      <label>
        {texts.key}
        <input
          type="password"
          required
          autocomplete="off"
          value={form.key}
          onInput={(event) => change({ key: event.currentTarget.value })}
        />
      </label>
    </div>
  );
}
