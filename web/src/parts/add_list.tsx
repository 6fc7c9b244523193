// The dialog that adds a block list: a well-known one, one at an address, or a file.
import { useState } from "preact/hooks";
import { ApiError, askLong, type Changed, type Job, ONLY_NEW } from "../api";
import { changeBlocking, type KnownList } from "../blocking";
import { describe, preview } from "../preview";
import { readZone } from "../reading";
import { type Group, isForAll } from "../rules";
import { texts } from "../texts/blocking";
import { Progress } from "./backups";
import { Checkbox, Field, FormDialog, textOf } from "./form_dialog";
import { isConfirmed } from "./question";

const words = texts.lists;

/** Return the name under which the list that the user calls *title* is stored. */
async function readName(title: string) {
  const label = title
    .replace(/\.rpz$/i, "")
    .match(/[\p{L}\p{M}\p{N}]+/gu)
    ?.join("-");
  if (!label) throw new ApiError(422, [{ detail: words.needsName, pointer: "/name" }]);
  const { name, display_name, problems } = await readZone({ name: `${label.toLowerCase()}.rpz` });
  const located = problems.map(({ detail }) => ({ detail, pointer: "/name" }));
  if (!name) throw new ApiError(422, located);
  return { name, shown: (display_name ?? name).replace(/\.$/, "") };
}

/** Store a file as a list; if there is one of its name, the user is asked before it is replaced. */
async function store(file: File, title: string, isWide: boolean, note: (job: Job) => void) {
  const { name, shown } = await readName(title);
  const path = `/v1/block-lists/${name}?wide_rules=${isWide}`;
  try {
    await askLong("PUT", path, file, note, ONLY_NEW);
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 412) throw error;
    const found = await preview((force) =>
      askLong<Changed>("PUT", `${path}&dry_run=true&force=${force}`, file, note),
    );
    const lines = describe(found.change);
    if (await isConfirmed({ title: words.replaceSure(shown), lines, yes: words.replace }))
      await askLong("PUT", `${path}&force=${found.isGuarded}`, file, note);
  }
}

type Props = {
  of: Group;
  catalog: KnownList[];
  /** The lists that the group has already. */
  used: string[];
  onChanged: () => void;
  onClose: () => void;
};

export function AddList({ of: group, catalog, used, onChanged, onClose }: Props) {
  const [source, setSource] = useState("known");
  const [fileName, setFileName] = useState<string>();
  const [title, setTitle] = useState("");
  const [job, setJob] = useState<Job>();
  const sources = Object.entries(words.sources).filter(
    ([key]) => key !== "file" || isForAll(group),
  );
  const submit = async (fields: FormData) => {
    const file = fields.get("file");
    if (file instanceof File) {
      const name = textOf(fields, "name");
      await store(file, name, fields.has("wide"), setJob).finally(() => setJob(undefined));
    } else {
      const add = source === "known" ? fields.getAll("known").map(String) : [textOf(fields, "url")];
      if (!add.length) throw new ApiError(0, [{ detail: words.chooseOne }]);
      await changeBlocking("lists", { add, is_allow_list: fields.get("kind") === "allow" }, group);
    }
    onChanged();
  };
  const known = ({ url, title, description }: KnownList) => (
    <label key={url} title={url}>
      <input
        type="checkbox"
        name="known"
        value={url}
        defaultChecked={used.includes(url)}
        disabled={used.includes(url)}
      />
      <span>
        {title} <small>{used.includes(url) ? words.inherited : description}</small>
      </span>
    </label>
  );
  return (
    <FormDialog
      title={words.add}
      onSubmit={submit}
      fieldOf={({ pointer }) => (pointer === "/name" ? "name" : "url")}
      onClose={onClose}
      isWide
    >
      <fieldset class="list-sources" aria-label={words.source}>
        {sources.map(([key, label]) => (
          <label key={key}>
            <input
              type="radio"
              name="source"
              checked={source === key}
              onChange={() => setSource(key)}
            />
            {label}
          </label>
        ))}
      </fieldset>
      {source === "known" && (
        <>
          <p class="dim">{words.knownMeans}</p>
          <div class="catalog">
            {[...new Set(catalog.map(({ purpose }) => purpose))].map((purpose) => (
              <fieldset key={purpose}>
                <legend>{purpose}</legend>
                {catalog.filter((each) => each.purpose === purpose).map(known)}
              </fieldset>
            ))}
          </div>
        </>
      )}
      {source === "address" && (
        <>
          <Field
            name="url"
            label={words.url}
            placeholder="https://lists.example/ads.txt"
            required
          />
          <Field name="kind" label={words.kind} options={Object.entries(words.kinds)} />
        </>
      )}
      {source === "file" && (
        <>
          <label class="empty file-choice">
            <b>{fileName ?? words.upload}</b> {words.uploadMeans}
            <input
              type="file"
              name="file"
              required
              onChange={(event) => setFileName(event.currentTarget.files?.[0]?.name)}
            />
          </label>
          <Field
            key={fileName}
            name="name"
            label={words.name}
            value={title || fileName?.replace(/(\.[a-z]+)?(\.gz)?$/i, "")}
            onChange={setTitle}
            required
          />
          <Checkbox name="wide" label={words.wideRules} />
          {job && <Progress of={job} />}
        </>
      )}
    </FormDialog>
  );
}
