// The backups that this node keeps.
import { useState } from "preact/hooks";
import { ask, askLong, download, get, may, type Backup, type BackupList, type Job } from "../api";
import { link } from "../route";
import { t } from "../texts";
import { RotateKey } from "./cluster_key";
import { Command } from "./command";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { RowMenu } from "./menu";
import { isConfirmed } from "./question";
import { time } from "./revision";

export function Backups() {
  const found = useLoad(() => get<BackupList>("/v1/backups"), [], "state");
  const [restored, setRestored] = useState<Backup>();
  const { problems, isBusy, run } = useAction();
  const [job, setJob] = useState<Job>();
  const make = () =>
    run(async () => {
      await askLong("POST", "/v1/backups", undefined, setJob).finally(() => setJob(undefined));
      found.reload();
    });
  const remove = (name: string) =>
    run(async () => {
      if (!(await isConfirmed({ title: t.backups.deleteSure(name), lines: [t.backups.forGood], yes: t.remove }))) return;
      await ask("DELETE", `/v1/backups/${encodeURIComponent(name)}`);
      found.reload();
    });
  return (
    <section>
      <h2>{t.backups.title}</h2>
      <p class="dim">{t.backups.help}</p>
      <div class="backing-up">
        {may("all") && (
          <button class="main" disabled={isBusy} onClick={make}>
            {t.backups.make}
          </button>
        )}
        {found.value && <KeyReminder of={found.value} />}
      </div>
      {job && <Progress of={job} />}
      <Problems of={problems} />
      <Contents of={found}>
        {({ backups }) =>
          backups.length ? (
            <table class="stacked">
              <thead>
                <tr>
                  <th>{t.backups.made}</th>
                  <th class="number">{t.backups.revision}</th>
                  <th class="number">{t.backups.size}</th>
                  <th><span class="only-read">{t.actions}</span></th>
                </tr>
              </thead>
              <tbody>
                {backups.map(({ name, size_octets, created_at_ms, revision, has_cluster_key, commands }, n) => (
                  <tr key={name}>
                    <td class="across" title={name}>{created_at_ms ? time(created_at_ms) : <span class="warning">{t.backups.damaged(name)}</span>}{has_cluster_key && <div class="dim">{t.backups.hasKey}</div>}</td>
                    <td class="number" data-label={t.backups.revision}>{revision?.toLocaleString("en")}</td>
                    <td class="number" data-label={t.backups.size}>{t.octets(size_octets)}</td>
                    <td class="menu">
                      {may("all") && (
                        <RowMenu
                          label={name}
                          of={[
                            { label: t.download, run: () => run(() => download(`/v1/backups/${encodeURIComponent(name)}`, name)) },
                            Boolean(commands) && { label: t.backups.restore, run: () => setRestored(backups[n]) },
                            { label: t.remove, isDangerous: true, run: () => remove(name) },
                          ]}
                        />
                      )}
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          ) : (
            <p class="dim">{t.backups.none}</p>
          )
        }
      </Contents>
      {may("all") && <RotateKey onRotated={found.reload} />}
      {restored && <RestoreSteps of={restored} onClose={() => setRestored(undefined)} />}
    </section>
  );
}

/** Makes a backup from another screen, and leads to it. */
export function BackupButton() {
  const { problems, isBusy, run } = useAction();
  const [isMade, setMade] = useState(false);
  const make = async () => {
    setMade(false);
    await askLong("POST", "/v1/backups", undefined, () => undefined);
    setMade(true);
  };
  return (
    <>
      <div class="tools">
        <button disabled={isBusy} onClick={() => run(make)}>{t.backups.make}</button>
        <span role="status">{isMade && <>{t.backups.done} <a href={link("cluster")}>{t.backups.show}</a></>}</span>
      </div>
      <Problems of={problems} />
    </>
  );
}

function KeyReminder({ of: { key_exported, export_command } }: { of: BackupList }) {
  const how = export_command ? (
    <>
      <p>{t.backups.exportHow}</p>
      <Command text={export_command} />
    </>
  ) : (
    <p>{t.backups.exportElsewhere}</p>
  );
  return key_exported ? (
    <details>
      <summary class="dim">{t.backups.exported}</summary>
      {how}
    </details>
  ) : (
    <aside aria-label={t.backups.export}>
      <b>{t.backups.export}</b> {t.backups.exportWhy}
      {how}
    </aside>
  );
}

function RestoreSteps({ of: { name, commands }, onClose }: { of: Backup; onClose: () => void }) {
  const texts = [commands?.verify, commands?.set_aside, commands?.restore, undefined, commands?.finish];
  return (
    <Dialog title={t.backups.restoring(name)} onClose={onClose} isWide>
      <p class="dim">{t.backups.restoreMeans}</p>
      <ol class="steps">
        {t.backups.steps.map((step, n) => (
          <li key={n}>
            {step}
            {texts[n] && <Command text={texts[n]} />}
          </li>
        ))}
      </ol>
    </Dialog>
  );
}

/** How far a job is. */
export function Progress({ of: { done, total } }: { of: Job }) {
  return <progress aria-label={t.progress} max={total ?? undefined} value={total ? done : undefined} />;
}
