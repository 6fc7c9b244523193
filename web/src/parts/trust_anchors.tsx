// Names below which nothing is validated: for domains whose signatures are broken.
import { ask, get, type Anchor } from "../api";
import { shownName } from "../reading";
import { t } from "../texts";
import { EntryList } from "./entries";
import { Field, FormDialog, textOf } from "./form_dialog";
import { useLoad } from "./loading";
import { time } from "./revision";

const PATH = "/v1/resolver/negative-trust-anchors";

export function TrustAnchors() {
  const found = useLoad(() => get<{ anchors: Anchor[] }>(PATH), [], "state");
  const change = (method: string, name: string, body?: object) => ask(method, `${PATH}/${encodeURIComponent(name)}`, body).then(found.reload);
  return (
    <EntryList
      title={t.anchors.title}
      help={t.anchors.help}
      of={found.value?.anchors}
      problems={found.problems}
      empty={t.anchors.empty}
      columns={[
        { head: t.anchors.domain, cell: ({ name }) => <b>{shownName(name)}</b> },
        { head: t.anchors.exempt, cell: ({ until }) => (until === null ? t.anchors.configured : t.until(time(until * 1000))) },
      ]}
      labelOf={({ name }) => name}
      actionsOf={({ name, until }) => [until !== null && { label: t.remove, isDangerous: true, run: () => change("DELETE", name) }]}
      add={found.value && t.anchors.add}
      right="resolver"
      dialog={(_, onClose) => (
        <FormDialog title={t.anchors.add} submit={t.anchors.stop} onSubmit={(fields) => change("PUT", textOf(fields, "name"), {})} fieldOf={() => "name"} onClose={onClose}>
          <Field name="name" label={t.anchors.domain} placeholder="broken.example" required />
        </FormDialog>
      )}
    />
  );
}
