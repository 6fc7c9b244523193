"""The steps that lose a node or the whole cluster, and bring the cluster back."""

import time
from contextlib import closing
from dataclasses import dataclass

from dns.rdatatype import DNSKEY

from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from tests.driver import signatures
from tests.driver.cluster_site import BackupFiles
from tests.driver.picture import Facts, find_changes, text_of
from tests.driver.step import CLOCKS, FAULTS, LARGE, WHOLE, step
from tests.driver.verdicts import check, require
from tests.simulator.running import simulation

AS_OF = 0, 0, 1, 3, 8
"""The latest revision, or the age of an earlier change that people made."""
NOT_REWOUND = "account", "secret", "signing", "derived", "unpointed", "foreign"
"""The parent may trust the keys of the backup, so only they say how a zone is signed."""


@dataclass
class Backup:
    """The *files* of a backup, and the state of the run when it was made. *zones* are the public
    zones, and *serials* the last ones of all zones that had ever existed. *recoveries* counts the
    recoveries since then."""

    files: BackupFiles
    zones: dict
    serials: dict
    clock_error_s: int
    facts: Facts
    history: list
    recoveries: int = 0

    def as_of(self, age):
        """Return the option --as-of, the facts then, and the history until then."""
        if not age:
            return None, self.facts, self.history
        require(len(self.history) >= age)
        history = self.history[: len(self.history) - age + 1]
        return str(history[-1].revision), history[-1].original, history


@step(1.5, tiers=WHOLE)
def back_up(run):
    """Write a backup, and export the cluster's key."""
    run.check_at_rest()
    site, judge = run.site, run.judge
    files, error_s = site.back_up(len(run.transcript)), site.clock_errors_s()[0]
    run.backup = Backup(
        files, site.zones_for(), dict(judge.serials), error_s, judge.picture.facts, judge.history[:]
    )


@step(1.5, AS_OF, tiers=WHOLE)
def restore(run, age):
    """Lose all nodes, and restore the last backup."""
    site, judge, backup = run.site, run.judge, require(run.backup)
    as_of, wanted, history = backup.as_of(age)
    run.check_at_rest()
    without_keys = run.signing.expect_keys(backup.zones)
    site.restore(backup.files, as_of)
    run.backup, run.disturbed, judge.history = None, {*run.file_zones}, history
    judge.accept()
    for key, values in find_changes(wanted, judge.picture.facts).items():
        is_excused = key.name == "quiet" or (bool(as_of) and key.kind in NOT_REWOUND)
        is_excused |= bool(as_of) and key.kind == "zone" and None not in values  # Its owner stays.
        is_copy = any(
            key._make(("foreign", key.zone, "", "", "")) in each
            for each in (wanted, judge.picture.facts)
        )
        check(is_excused or is_copy, "a restore brings back the picture", f"{key}: {values}")
    # A backup can't know the serials of zones that were first created after it.
    judge.serials = {
        zone: judge.serials[zone] for zone in backup.serials.keys() & judge.serials.keys()
    }
    # It outdoes a recovery since then only by its age, so only one, and only if it looks its age.
    looks_younger = site.clock_errors_s()[0] < backup.clock_error_s
    if backup.recoveries > 1 or (backup.recoveries and looks_younger):
        # The serials that have not changed since the backup must be outdone in any case.
        judge.serials = dict(judge.serials.items() & backup.serials.items())
    judge.old_serials = dict(judge.serials)
    judge.check_serials(judge.picture)
    judge.clients.forget_copies()
    judge.ending |= {key.zone for key in judge.picture.keys("signing")} - run.signing.kept_zones()
    site.start()
    site.say("SETTINGS quiet false")
    site.run_for(2)
    judge.accept()  # The node has loaded its file, which may have been edited since.
    run.signing.replace_lost_keys(without_keys)


@step(1, AS_OF, ("unverified", "serial-gap", "serial-gap"), tiers=(CLOCKS,))
def rehearse_restore(run, age, option):
    """Restore the backup beside the cluster, with an *option* that loses keys or serials."""
    backup = require(run.backup)
    as_of, facts, _ = backup.as_of(age)
    if option == "unverified":
        folder, _ = run.site.restore_elsewhere(backup.files._replace(key=None), as_of)
    else:
        folder, _ = run.site.restore_elsewhere(backup.files, as_of, serial_gap=1)
    with closing(LmdbReader(folder)) as reader:
        found = {text_of(apex) for apex, _ in reader.zones()}
    differing = found ^ {key.zone for key in facts if key.kind == "zone"}
    check(not differing, "every backup restores", f"these zones differ: {differing}")


@step(0.5, (0,), tiers=(FAULTS, LARGE))
def recover(run, idle_days=0):
    """Lose all nodes but one, and make a new cluster from it."""
    if not idle_days:
        run.check_at_rest()
    run.site.recover(idle_days * 86_400)
    run.judge.old_serials = dict(run.judge.serials)
    if run.backup:
        run.backup.recoveries += 1


@step(1, (1, 3, 20, 40), ("return", "recover"), tiers=(CLOCKS,))
def lose_majority(run, days, end):
    """Let node 0 run alone for some *days*, until node 1 returns or the cluster is recovered."""
    run.check_at_rest()
    run.site.halt(1)
    for wait_s in (0, days * 86_400):
        simulation().skip(wait_s)
        run.site.run_for(10)
        _check_alarm(run)
    run.site.start() if end == "return" else recover(run, days)
    run.check_at_rest()


def _check_alarm(run):
    alarms = dict(run.site.alarms())
    text = alarms.get("majority", "")
    check(" recover " in text, "a lost majority names the way out", text)
    site, expiries_s = run.site, []
    for view in {"", *(key.view for key in run.picture.keys("records"))}:  # Even removed ones.
        for apex, nodes in site.zones_for(view).items():
            if DNSKEY in nodes[apex]:
                expiries_s.append(signatures.first_expiry_s(nodes))
                is_valid = expiries_s[-1] > site.now_s() or site.clock_errors_s()[0]
                has_alarm = f"signatures {name_text(apex)}" in alarms
                check(is_valid or has_alarm, "expired signatures have an alarm", name_text(apex))
    if expiries_s:
        date = time.strftime("%Y-%m-%d %H:%M", time.gmtime(min(expiries_s)))
        check(date in text, "a lost majority has the first expiry date", f"{date}: {text}")
