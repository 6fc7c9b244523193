//! Building blocks of `resolver`: the limits on clients, and the system calls.

pub mod admission;
pub mod watch;
