//! Commands, one after the other: their outcomes and their history.

use super::command::Command;
use super::conditions;
use super::draft::Draft;
use super::rows::{Rows, Stored, Table};
use super::usual::require;
use super::zone::Change;
use crate::zone_file::encoding::{append_array, append_number, append_octets, append_text, TRUE};

/// The octets with which an operation id begins: the index that its node had applied.
const INDEX_OCTETS: usize = 6;
/// A run ends once it keeps so much in memory.
const RUN_OCTETS_MAX: usize = 4 << 20;

/// Consecutive commands of one log entry, and what has come of them.
pub struct Run<S> {
    /// The store with their changes.
    pub rows: Rows<S>,
    /// The revision of the store.
    pub revision: u64,
    /// How many records the zones have gained.
    pub records: i64,
    /// The space that changes of keys alone have added to the history (`store.key_history`).
    pub key_octets: usize,
    /// How many such changes there were.
    pub key_rows: usize,
    index: u64,
    operations_horizon: u64,
    count: usize,
    outcomes: Vec<u8>,
}

impl<S: Stored> Run<S> {
    /// Begin in the log entry at *index*, with a store that is at *revision* and has forgotten the
    /// outcomes up to the entry *operations_horizon*.
    pub fn new(stored: S, index: u64, revision: u64, operations_horizon: u64) -> Run<S> {
        Run {
            rows: Rows::new(stored),
            revision,
            records: 0,
            key_octets: 0,
            key_rows: 0,
            index,
            operations_horizon,
            count: 0,
            outcomes: Vec::new(),
        }
    }

    /// Apply the *encoded* command.  After None, nothing has changed.
    pub fn apply(&mut self, encoded: &[u8]) -> Option<()> {
        require(self.rows.octets <= RUN_OCTETS_MAX)?;
        let command = Command::parse(encoded)?;
        let id = command.operation_id;
        let made_at = id[..INDEX_OCTETS].iter().fold(0, |sum, octet| sum << 8 | u64::from(*octet));
        require(made_at >= self.operations_horizon)?;
        require(self.rows.get(Table::Operations, id)?.is_none())?;
        conditions::check(&mut self.rows, &command)?;
        let mut draft = Draft::new(&mut self.rows);
        command.operations.iter().try_for_each(|operation| draft.carry_out(operation))?;
        let effects = draft.finalize(command.serial_floor)?;

        self.revision += 1;
        let history = effects.compose_history(&command, self.revision);
        if effects.zones.is_empty() {
            self.key_octets += space_of(&history);
            self.key_rows += 1;
        }
        self.rows.put(Table::History, self.revision.to_be_bytes().to_vec(), Some(history));
        self.record(id, &effects.zones);
        self.records += effects.zones.iter().map(|zone| zone.records).sum::<i64>();
        effects.write(&mut self.rows);
        Some(())
    }

    /// Return msgpack of (operation id, outcome) of the commands that were applied.
    pub fn outcomes(&self) -> Vec<u8> {
        let mut encoded = Vec::new();
        append_array(self.count, &mut encoded);
        encoded.extend_from_slice(&self.outcomes);
        encoded
    }

    /// Record the outcome `Applied` for the operation *id*.
    fn record(&mut self, id: &[u8], zones: &[Change]) {
        let (mut outcome, mut row) = (Vec::new(), Vec::new());
        append_array(5, &mut outcome);
        append_text(b"done", &mut outcome);
        append_number(self.revision, &mut outcome);
        outcome.push(TRUE);
        append_array(zones.len(), &mut outcome);
        for zone in zones {
            append_array(2, &mut outcome);
            append_octets(&zone.apex, &mut outcome);
            append_number(zone.serial, &mut outcome);
        }
        append_array(0, &mut outcome);

        append_array(2, &mut row);
        append_number(self.index, &mut row);
        append_octets(&outcome, &mut row);
        self.rows.put(Table::Operations, id.to_vec(), Some(row));

        self.count += 1;
        append_array(2, &mut self.outcomes);
        append_octets(id, &mut self.outcomes);
        self.outcomes.extend(outcome);
    }
}

/// Return about what a *row* of the history takes.
fn space_of(row: &[u8]) -> usize {
    const PAGE_OCTETS: usize = 4096;
    match row.len() {
        size if size < PAGE_OCTETS / 2 => 2 * size,
        size => (size / PAGE_OCTETS + 1) * PAGE_OCTETS,
    }
}
