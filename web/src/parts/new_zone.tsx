// Makes a zone, from a template or a zone file, or a secondary zone.
import { useState } from "preact/hooks";
import { announce, ApiError, get, may, read, readsAll, send, warned, type Changed, type NameServers, type Setting } from "../api";
import { open } from "../route";
import { readZone } from "../reading";
import { withoutAddressWarnings } from "../table/next_step";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/home";
import { useDelegationOffer } from "./delegation";
import { Dialog } from "./dialog";
import { Problems, useAction, useLoad } from "./loading";
import { PrimariesForm } from "./primaries";
import { VERBATIM } from "./verbatim";

const DEFAULT = "default";

async function loadTemplates(): Promise<Record<string, string[]>> {
  if (!readsAll()) return {};
  const { settings } = await get<{ settings: Setting[] }>("/v1/settings");
  return { [DEFAULT]: [], ...(settings.find(({ name }) => name === "zone_templates")?.value as object) };
}

export function NewZone({ onClose, initialName = "" }: { onClose: () => void; initialName?: string }) {
  const [file, setFile] = useState("");
  const [name, setName] = useState(initialName);
  const [isSecondary, setSecondary] = useState(false);
  const inFile = useLoad(async () => (file ? readZone({ name, file }) : undefined), [file]).value;
  const [template, setTemplate] = useState(DEFAULT);
  const templates = useLoad(loadTemplates, []).value ?? {};
  const usual = useLoad(() => get<NameServers>("/v1/name-servers"), []).value;
  const [typed, setTyped] = useState<string>();
  const isAsked = !file && usual !== undefined && !templates[template]?.some((line) => /^(\{zone\}\.?|@)\s(.*\s)?NS\s/i.test(line));
  const servers = typed ?? usual?.name_servers.join("\n") ?? "";
  const offer = useDelegationOffer(name || inFile?.name || "");
  const { problems, isBusy, run } = useAction();
  const readName = async () => {
    const found = await readZone({ name, ...(file && !isSecondary && { file }) });
    if (found.problems.length || !found.name) throw new ApiError(422, found.problems);
    if (found.exists) throw new ApiError(409, [{ detail: texts.newZone.exists(found.display_name ?? found.name) }]);
    return { zone: found.name, warnings: found.warnings.map(({ detail }) => detail) };
  };
  const create = (event: SubmitEvent) => {
    event.preventDefault();
    void run(async () => {
      const { zone, warnings } = await readName();
      const path = "/v1/zones?wait=all";
      const body = { name: zone, ...(offer.isAccepted && { delegate: true }), ...(file ? { file } : { template, name_servers: isAsked ? servers.split(/[\s,]+/).filter(Boolean) : [] }) };
      const reply = await confirmingForce(async (force) => read<Changed>(await send("POST", force ? `${path}&force=true` : path, body)));
      // A zone file should have had the addresses, so its warnings stay.
      announce(file || !may("update", zone) ? reply : await withoutAddressWarnings(zone, reply), path, body);
      warned.value = { warnings };
      open("zones", zone);
    });
  };
  const readSecondaryName = async () => {
    const { zone, warnings } = await readName();
    warned.value = { warnings };
    return zone;
  };
  const take = async (given: File | undefined) => {
    if (!given) return;
    const text = await given.text();
    setFile(text);
    await run(async () => {
      const found = await readZone({ file: text, file_name: given.name });
      setName((typed) => typed || (found.display_name ?? found.name ?? "").replace(/(?<=.)\.$/, ""));
    });
  };
  const drop = (event: DragEvent) => {
    event.preventDefault();
    void take(event.dataTransfer?.files[0]);
  };
  const nameField = (
    <label>
      {t.zones.name}
      <input value={name} placeholder={(!isSecondary && inFile?.display_name) || "example.com"} autofocus {...VERBATIM} required={!file || isSecondary} onInput={(event) => setName(event.currentTarget.value)} />
    </label>
  );
  return (
    <Dialog title={t.zones.new} onClose={onClose}>
      {may("settings") && (
        <fieldset class="zone-kind" aria-label={texts.newZone.kind}>
          <label><input type="radio" name="kind" checked={!isSecondary} onChange={() => setSecondary(false)} /> {texts.newZone.primary}</label>
          <label><input type="radio" name="kind" checked={isSecondary} onChange={() => setSecondary(true)} /> {texts.newZone.secondary}</label>
        </fieldset>
      )}
      {isSecondary && <PrimariesForm zone={readSecondaryName} onClose={onClose}>{nameField}</PrimariesForm>}
      {!isSecondary && <form onSubmit={create} onDrop={drop} onDragOver={(event) => event.preventDefault()}>
        {nameField}
        {!file && Object.keys(templates).length > 1 && (
          <label>
            {t.zones.template}
            <select value={template} onChange={(event) => setTemplate(event.currentTarget.value)}>
              {Object.keys(templates).map((each) => (
                <option key={each}>{each}</option>
              ))}
            </select>
            {templates[template]?.map((line) => <code key={line}>{line}</code>)}
          </label>
        )}
        {isAsked && (
          <label>
            {t.zones.servers}
            <textarea rows={2} value={servers} placeholder={"ns1.example.com\nns2.example.com"} {...VERBATIM} onInput={(event) => setTyped(event.currentTarget.value)} />
            {!usual.chosen && <small class="dim">{t.zones.serversHelp}</small>}
          </label>
        )}
        <label>
          {t.zones.file}
          <textarea rows={file ? 10 : 3} value={file} placeholder={t.zones.fileHint} {...VERBATIM} onInput={(event) => setFile(event.currentTarget.value)} />
        </label>
        {inFile?.has_remarks && <small class="dim">{t.imports.remarks}</small>}
        <input type="file" aria-label={t.zones.chooseFile} onChange={(event) => take(event.currentTarget.files?.[0])} />
        {offer.field}
        <Problems of={problems} />
        <button class="main" disabled={isBusy}>
          {t.create}
        </button>
      </form>}
    </Dialog>
  );
}
