//! How far a usual command may go.

/// The definition refuses a command that reads more than 16 MiB, and counts a row up to six times
/// (`economical_view`).  The conditions of a usual command read no more than this, nor do its
/// operations.
pub const READ_OCTETS_MAX: usize = 1 << 20;
/// What each look at a name counts as, besides its row.
pub const LOOK_OCTETS: usize = 1024;

/// Leave the command to the definition unless something *holds*.
pub fn require(holds: bool) -> Option<()> {
    holds.then_some(())
}
