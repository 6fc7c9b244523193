//! Usual commands of the log, applied without Python: a shortcut to
//! `dns_node.cluster.operations.apply_entry` at schemas 4 to 8.
//!
//! A command is usual if it changes keys, or records of zones that exist, and there is nothing to
//! say about it: no refusal, no note.  The rows that come of it equal those of the definition, octet
//! for octet.  Throughout, None means that the command may not be usual: the definition gets it.

pub(crate) mod command;
mod conditions;
mod draft;
mod header;
pub(crate) mod records;
pub mod rows;
pub mod run;
pub(crate) mod usual;
mod zone;
