//! Unpredictable numbers for ports, message IDs, letter case and cookies (RFC 5452).

use std::cell::Cell;

use siphasher::sip::SipHasher24;

/// A generator that applies the pseudorandom function SipHash-2-4 to a counter.
pub struct Rng {
    hasher: SipHasher24,
    counter: Cell<u64>,
}

impl Rng {
    /// Return a generator with the secret *key*, which workers take from the kernel.
    ///
    /// A key of zeros, which is predictable anyway, gives only zeros. Tests use it to make the core
    /// and Python choose the same servers.
    pub fn new(key: &[u8; 16]) -> Self {
        Rng { hasher: SipHasher24::new_with_key(key), counter: Cell::new(0) }
    }

    /// Return 64 random bits.
    pub fn bits(&self) -> u64 {
        if self.hasher.keys() == (0, 0) {
            return 0;
        }
        self.hasher.hash(&self.counter.replace(self.counter.get() + 1).to_le_bytes())
    }

    /// Return a port from 1024 to 65535, each equally likely.
    pub fn port(&self) -> u16 {
        1024 + (self.bits() % (65_536 - 1024)) as u16
    }
}
