//! The id that a device sends in its TLS server name or URL path.

use std::num::NonZeroU8;

/// An id is one label of a host name.
const ID_OCTETS_MAX: usize = 63;

/// A device id in lower case. It holds the text rather than an index into the settings, because
/// waiting and sampled queries outlive a change of settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeviceId {
    size_octets: NonZeroU8,
    octets: [u8; ID_OCTETS_MAX],
}

impl DeviceId {
    /// Return the id *text*; None unless it has 1 to 63 lower-case letters, digits and hyphens.
    pub fn parse(text: &str) -> Option<Self> {
        let size_octets = NonZeroU8::new(text.len().try_into().ok()?)?;
        let mut octets = [0; ID_OCTETS_MAX];
        octets.get_mut(..text.len())?.copy_from_slice(text.as_bytes());
        let is_label = text.bytes().all(|octet| matches!(octet, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        is_label.then_some(DeviceId { size_octets, octets })
    }

    /// Return the text of the id, which needs no escapes in JSON.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.octets[..self.size_octets.get().into()]).expect("an id is ASCII")
    }
}
