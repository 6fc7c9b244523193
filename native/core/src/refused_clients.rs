//! The clients whose recursive queries were refused; the twin of
//! `dns_node.transports.refused_clients`.

use std::net::IpAddr;

const CLIENTS_MAX: usize = 32;

/// A bounded set of refused clients that may be on a local network.
#[derive(Default)]
pub struct RefusedClients(Vec<IpAddr>);

impl RefusedClients {
    /// Remember *address* if *reply* has the rcode REFUSED and the flag RD.
    #[inline]
    pub fn note(&mut self, reply: &[u8], address: IpAddr) {
        if reply[3] & 15 == 5 && reply[2] & 1 != 0 {
            self.keep(address.to_canonical());
        }
    }

    #[cold]
    fn keep(&mut self, address: IpAddr) {
        let limit = match address {
            IpAddr::V4(v4) if v4.is_private() => CLIENTS_MAX,
            IpAddr::V4(_) => 0,
            IpAddr::V6(v6) if v6.octets()[0] >= 0xFC => CLIENTS_MAX,
            // A global address may be local too, but the Internet must not fill the set.
            IpAddr::V6(_) => CLIENTS_MAX / 2,
        };
        if self.0.len() < limit && !self.0.contains(&address) {
            self.0.push(address);
        }
    }

    /// Return the addresses, and forget them.
    pub fn take(&mut self) -> Vec<String> {
        self.0.drain(..).map(|address| address.to_string()).collect()
    }
}
