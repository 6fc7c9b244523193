"""Check at startup that a node's journal and store are consistent with each other."""

from dns_node.cluster.replication.applier import StateMachine
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.journal_disk import AWAY, JournalDamageError
from dns_node.diagnostics.errors import DamageError, StoreError


def reconcile_journal(journal: Journal, machine: StateMachine) -> None:
    """Align the journal with the last entry that the store has applied, which is necessary after a
    crash during the installation of a snapshot.

    Raises DamageError if the store lacks entries that the journal has dropped, JournalDamageError
    if the journal lacks entries that the store has applied, and StoreError if there was no journal.
    """
    index, term = machine.applied()
    if index == 0 and journal.first_index > 1:
        raise DamageError("the store is empty, but its journal is not")
    if index > 0 and journal.is_new:
        raise StoreError(f"there is a store, but no journal: this node's votes are lost. {AWAY}")
    if index == 0:
        return
    voters = journal.announced_voters
    if journal.is_given_up and 1 < journal.first_index >= index:
        # The node died after it installed a snapshot that is older than its own log.
        journal.reset(index, term, voters)
        return
    if 1 < journal.first_index >= index:
        why = f"it has applied entry {index}, and its journal begins after it"
        raise DamageError(f"it is out of date: {why}")
    if journal.term_at(index) != term and not voters:
        why = f"the store has applied entry {index} of term {term}, which the journal does not hold"
        raise JournalDamageError(f"{why}: entries that this node acknowledged are lost")
    # The node may have died after it installed a snapshot and before the journal started again.
    journal.adopt(index, term, voters)
