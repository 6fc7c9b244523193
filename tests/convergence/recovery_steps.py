"""The steps that lose a node or the whole cluster, and bring the cluster back."""

import copy
import time
from contextlib import closing
from dataclasses import dataclass

from dns.rdatatype import DNSKEY

from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text, parse_name
from tests.convergence import signatures
from tests.convergence.oracle import PUBLIC, Entered, keys_of
from tests.convergence.site import BackupFiles
from tests.convergence.steps import step
from tests.convergence.verdicts import check, require
from tests.simulator.running import simulation

AS_OF = "-", "-", "1", "3", "8"
"""The latest revision, or that of an earlier change that people made."""


@dataclass
class Backup:
    """The *files* of a backup, and the state of the model when it was made. *zones* are the public
    zones, and *serials* the last ones of all zones that had ever existed. *recoveries* counts the
    recoveries since then."""

    files: BackupFiles
    zones: dict
    serials: dict
    clock_error_s: int
    entered: Entered
    history: list
    tokens: dict
    access: dict
    owned: dict
    pool_answers: dict
    recoveries: int = 0

    def as_of(self, age):
        """Return the option --as-of, and what was entered then, and the history until then."""
        if age == "-":
            return None, self.entered, self.history
        require(len(self.history) >= int(age))
        history = self.history[: len(self.history) - int(age) + 1]
        revision, _, then = history[-1]
        entered = {key: value for key, value in then.items() if key.kind != "account"}
        entered |= {key: self.entered[key] for key in keys_of(self.entered, "account")}
        for key in keys_of(then, "zone"):
            # The parent may trust the keys of the backup, so only they say how a zone is signed.
            signing = key._replace(kind="signing")
            last = self._last_with(key)
            if signing in last:
                entered[signing] = last[signing]
            elif signing in then:
                entered[signing] = False
        return str(revision), entered, history

    def _last_with(self, zone):
        """Return what was entered when the key *zone* last existed. A deleted zone keeps its
        DNSSEC keys, and its parent may still trust them."""
        states = [state for _, before, after in self.history for state in (before, after)]
        return next(state for state in reversed([*states, self.entered]) if zone in state)


@step(2)
def back_up(model):
    files, zones = model.site.back_up(len(model.transcript)), model.site.zones_for(PUBLIC)
    state = copy.deepcopy((model.entered, model.history, model.tokens, model.access, model.owned))
    error_s = model.site.clock_errors_s()[0]
    model.backup = Backup(
        files, zones, dict(model.serials), error_s, *state, dict(model.pool_answers)
    )


@step(2, AS_OF)
def restore(model, age):
    backup = require(model.backup)
    as_of, model.entered, model.history = backup.as_of(age)
    model.tokens, model.access, model.backup = backup.tokens, backup.access, None
    without_keys = model.signing.expect_keys(backup.zones)
    model.pool_answers = backup.pool_answers
    model.site.restore(backup.files, as_of)
    model.owned = {each: (zone, False) for each, (zone, _) in backup.owned.items()}
    if as_of:  # The present rules of the accounts apply to the earlier zones.
        model.access = {account: {} for account in model.access}
    # A backup can't know the serials of zones that were first created after it.
    model.serials = {apex: model.serials[apex] for apex in backup.serials}
    # It outdoes a recovery since then only by its age, so only one, and only if it looks its age.
    looks_younger = model.site.clock_errors_s()[0] < backup.clock_error_s
    if backup.recoveries > 1 or (backup.recoveries and looks_younger):
        # The serials that have not changed since the backup must be outdone in any case.
        model.serials = dict(model.serials.items() & backup.serials.items())
    model.old_cluster_serials = dict(model.serials)
    model.check_serials()
    model.site.start()
    model.say("SETTINGS quiet false")
    model.signing.replace_lost_keys(without_keys)


@step(1, AS_OF, ("unverified", "serial-gap", "serial-gap"))
def rehearse_restore(model, age, option):
    """Restore the backup beside the cluster, with an *option* that loses keys or serials."""
    backup = require(model.backup)
    as_of, entered, _ = backup.as_of(age)
    if option == "unverified":
        folder, _ = model.site.restore_elsewhere(backup.files._replace(key=None), as_of)
    else:
        folder, _ = model.site.restore_elsewhere(backup.files, as_of, serial_gap=1)
    with closing(LmdbReader(folder)) as reader:
        found = {apex for apex, _ in reader.zones()}
    wanted = {parse_name(key.zone) for key in keys_of(entered, "zone")}
    check(found == wanted, "every backup restores", f"these zones differ: {found ^ wanted}")


@step(1, ("0", "3", "20", "40"), ("return", "recover"))
def lose_majority(model, days, end):
    """Let node 0 run alone for some *days*, until node 1 returns or the cluster is recovered."""
    site, idle_s = model.site, int(days) * 86_400
    model.rest()
    site.cluster.down(1)
    for wait_s in (0, idle_s):
        simulation().skip(wait_s)
        site.run_for(10)
        _check_alarm(model)
    if end == "return":
        site.start()
    else:
        site.recover(idle_s)
        model.old_cluster_serials = dict(model.serials)
        if model.backup:
            model.backup.recoveries += 1
    model.rest()


def _check_alarm(model):
    alarms = dict(model.site.alarms())
    text = alarms.get("majority", "")
    check(" recover " in text, "a lost majority names the way out", text)
    site, expiries_s = model.site, []
    for view in {key.view for key in model.entered}:  # A removed view keeps its records.
        for apex, nodes in site.zones_for(view).items():
            if DNSKEY in nodes[apex]:
                expiries_s.append(signatures.first_expiry_s(nodes))
                is_valid = expiries_s[-1] > site.now_s() or site.clock_errors_s()[0]
                has_alarm = f"signatures {name_text(apex)}" in alarms
                check(is_valid or has_alarm, "expired signatures have an alarm", name_text(apex))
    if expiries_s:
        date = time.strftime("%Y-%m-%d %H:%M", time.gmtime(min(expiries_s)))
        check(date in text, "a lost majority has the first expiry date", f"{date}: {text}")
