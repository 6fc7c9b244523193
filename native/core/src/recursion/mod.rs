//! Building blocks of `resolver`: limits on clients, name decompression, system calls and keys.

pub mod admission;
pub mod names;
pub mod watch;
pub mod zone_key;
