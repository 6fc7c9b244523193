// The settings of the cluster by topic, each with its value in force and where that comes from.
import { useEffect, useState } from "preact/hooks";
import { get, may, type SettingAuthor, type SettingForm, type SettingInForce, type SettingTopics } from "../api";
import { discardInput, inputAt, keepInput } from "../drafts";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { isConfirmed } from "../parts/question";
import { time } from "../parts/revision";
import { Field, linesFor, valueOf } from "../parts/setting_field";
import { useSettingWarnings, type SettingWarning } from "../parts/setting_warnings";
import { Warnings } from "../parts/warnings";
import { link, parameters } from "../route";
import { saveSettings } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/drafts";
import { texts as editTexts } from "../texts/edits";

const LINES_MAX = 8;

export function Settings() {
  const found = useLoad(() => get<SettingTopics>("/v1/setting-topics"), [], "changes");
  // Finding them can take a while, so they come after the settings.
  const authors = useLoad(async () => found.value && get<{ authors: SettingAuthor[] }>("/v1/setting-authors"), [JSON.stringify(found.value)]).value?.authors;
  const warnings = useSettingWarnings();
  const [search, setSearch] = useState(parameters.value["name"] ?? "");
  useEffect(() => setSearch(parameters.value["name"] ?? ""), [parameters.value]);
  const [isChangedOnly, setChangedOnly] = useState(false);
  const fits = (name: string, text: string) => `${name} ${name.replaceAll("_", " ")} ${text}`.toLowerCase().includes(search.trim().toLowerCase());
  const isShown = ({ form, origin }: SettingInForce) => fits(form.name, `${form.title} ${form.description}`) && !(isChangedOnly && origin === "default");
  const ownKeys = (search.trim() && found.value?.own_keys.filter(({ name, title, description, given }) => fits(name, `${title} ${description}`) && (given || !isChangedOnly))) || [];
  return (
    <section class="screen">
      <header>
        <h1>{t.settings.title}</h1>
        <input type="search" aria-label={t.settings.filter} placeholder={t.settings.filter} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <label>
          <input type="checkbox" checked={isChangedOnly} onChange={(event) => setChangedOnly(event.currentTarget.checked)} /> {t.settings.changedOnly}
        </label>
      </header>
      <div class="scroll">
        <Contents of={found}>
          {({ node, topics, file }) => (
            // What the filter leaves out is only hidden, so that it keeps what was typed.
            <div class="topics">
              <nav aria-label={t.parts}>
                {topics.map(({ title, settings }, n) => (
                  <button key={title} class="quiet" hidden={!settings.some(isShown)} onClick={() => document.getElementById(`topic-${n}`)?.focus()}>
                    {title}
                  </button>
                ))}
              </nav>
              <div>
                {topics.map(({ title, settings }, n) => (
                  <section key={title} hidden={!settings.some(isShown)}>
                    <h2 id={`topic-${n}`} tabIndex={-1} onFocus={(event) => event.currentTarget.scrollIntoView()}>{title}</h2>
                    <div class="card">
                      {settings.map((each) => (
                        <Row key={each.form.name} of={each} node={node} author={authors?.find(({ name }) => name === each.form.name)} warnings={warnings.filter(({ name }) => name === each.form.name)} isHidden={!isShown(each)} onChanged={found.reload} />
                      ))}
                    </div>
                  </section>
                ))}
                {ownKeys.length > 0 && (
                  <section>
                    <h2>{t.settings.own}</h2>
                    <div class="card">
                      {ownKeys.map(({ name, title, description, given }) => (
                        <article class={`setting from-${given ? "file" : "default"}`} key={name}>
                          <div>
                            <b>{title}</b> <code class="dim">{name}</code>
                            <Description text={description} />
                          </div>
                          <p class="origin">{t.settings.ownWhere(node, file, given)}</p>
                        </article>
                      ))}
                    </div>
                  </section>
                )}
                {!ownKeys.length && !topics.some(({ settings }) => settings.some(isShown)) && <p class="empty">{t.nothingFound}</p>}
              </div>
            </div>
          )}
        </Contents>
      </div>
    </section>
  );
}

const Description = ({ text }: { text: string }) => <p class="dim">{text.split("`").map((part, n) => (n % 2 ? <code key={n}>{part}</code> : part))}</p>;

type Edit = { before: unknown; draft: unknown };

const hasPassword = ({ kind, parts }: SettingForm): boolean => kind === "password" || Boolean(parts?.some(hasPassword));
const inputIdOf = ({ name }: SettingForm) => `setting ${name}`;
const editOf = (form: SettingForm) => inputAt(inputIdOf(form))?.form as Edit | undefined;

/** Keep unsaved input with the drafts, so that it survives a visit to another screen and a reload. */
function keepEdit(form: SettingForm, edit: Edit): void {
  const isSecret = hasPassword(form);
  const text = isSecret ? "" : linesFor(edit.draft).slice(0, LINES_MAX).join("\n");
  keepInput({ id: inputIdOf(form), label: form.name, text, href: location.hash, form: edit, hint: texts.unsavedSetting, isSecret });
}

function Row(props: { of: SettingInForce; node: string; author?: SettingAuthor | undefined; warnings: SettingWarning[]; isHidden: boolean; onChanged: () => void }) {
  const { form, value, origin, place, screen } = props.of;
  const { problems, isBusy, run } = useAction();
  // *before* is what the user saw: a change that somebody else makes meanwhile is not overwritten.
  const edit = editOf(form);
  const save = (before: unknown, after: () => unknown) =>
    run(async () => {
      await saveSettings({ what: editTexts.what.setting, labels: { [form.name]: form.title }, seen: { [form.name]: before }, typed: { [form.name]: after() } }).finally(props.onChanged);
      const latest = editOf(form);
      if (latest && latest !== edit) keepEdit(form, { ...latest, before: after() ?? form.default });
      else discardInput(inputIdOf(form));
    });
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (edit) void save(edit.before, () => valueOf(form, edit.draft));
  };
  const take = (draft: unknown) => (form.kind === "switch" ? save(value, () => draft) : keepEdit(form, { before: edit ? edit.before : value, draft }));
  const usual = linesFor(form.default).join(", ");
  const lines = linesFor(value);
  const reset = async () => {
    const question = { title: t.settings.resetSure(form.title), lines: [t.settings.resetMeans(lines.join(", "), usual)], yes: t.settings.reset };
    if (typeof value !== "object" || (await isConfirmed(question))) await save(value, () => null);
  };
  const isOpen = may("settings") && !place && !screen;
  return (
    <article class={`setting from-${origin}`} hidden={props.isHidden}>
      <div>
        <b>{form.title}</b> <code class="dim">{form.name}</code>
        <Description text={form.description} />
      </div>
      <form onSubmit={submit}>
        {isOpen ? (
          <Field form={form} label={`${form.title} (${form.name})`} draft={edit ? edit.draft : value} onInput={take} />
        ) : (
          <ul>
            {lines.slice(0, LINES_MAX).map((line, n) => <li key={n}>{line} {form.unit}</li>)}
            {lines.length > LINES_MAX && <li class="dim">{t.settings.more(lines.length - LINES_MAX)}</li>}
          </ul>
        )}
        {edit && (
          <div class="tools">
            <button class="main" disabled={isBusy}>{t.save}</button>
            <button type="button" onClick={() => run(async () => discardInput(inputIdOf(form)))}>{t.cancel}</button>
          </div>
        )}
        <p class="origin">
          {origin === "default" ? t.settings.default : origin === "cluster" ? t.settings.byCluster(props.author?.display_actor, props.author && time(props.author.at_ms)) : t.settings.byNode(origin, place, props.node)}
          {origin === "cluster" && isOpen && <button type="button" class="quiet" title={`${t.settings.default}: ${usual}`} onClick={reset}>{t.settings.reset}</button>}
          {screen && <a href={link(...screen.split("/"))}>{t.settings.open((t.screens as Record<string, string>)[screen.split("/")[0]!] ?? screen)}</a>}
        </p>
        <Warnings of={props.warnings.map(({ text }) => ({ detail: text }))} />
        <Problems of={problems} />
      </form>
    </article>
  );
}
