//! The capitals in the data of a reply, which reach the client (`dns_node.resolver.upstreams.message`,
//! `dns_node.resolver.upstreams.section_rrsets`).

use crate::recursion::reply::{slice, Part, Reading};
use crate::rrtypes::CNAME;
use crate::spelling::has_capitals;

impl Reading {
    /// Keep the end of `spelled`, from *begin* on, as the spelling of *part*.  What the server has
    /// copied from *asked*, the name with our random capitals, gets lower case.
    #[cold]
    pub(super) fn note_spelling(&mut self, part: Part, begin: usize, asked: &[u8]) {
        let (rdata, spelled) = (slice(&self.octets, part.rdata), &mut self.spelled[begin..]);
        let mut end = asked;
        while has_capitals(end) {
            let mut at = 0;
            while let Some(found) = spelled[at..].windows(end.len()).position(|some| some == end) {
                let place = at + found..at + found + end.len();
                at = place.end;
                spelled[place.clone()].copy_from_slice(&rdata[place]);
            }
            end = end.get(1 + usize::from(end[0])..).unwrap_or_default();
        }
        if spelled != rdata {
            self.spellings.push((part, (begin as u32, self.spelled.len() as u32)));
        }
    }

    /// Append the `RRset::spelling` of the rdatas in `spans` to the body; return where it is.
    #[cold]
    pub(super) fn spell(&mut self, owner: (u32, u32), rrtype: u16) -> (u32, u32) {
        let (octets, begin) = (&self.octets, self.body.len() as u32);
        let written = |owner, rrtype, rdata| {
            let found = self.spellings.iter().rfind(|(part, _)| {
                part.rrtype == rrtype
                    && slice(octets, part.rdata) == slice(octets, rdata)
                    && slice(octets, part.owner) == slice(octets, owner)
            });
            found.map_or(slice(octets, rdata), |(_, span)| slice(&self.spelled, *span))
        };
        // In the answer section, an owner is spelled as the alias before it has it.
        let name = match (self.groups.last(), self.targets.last()) {
            (Some(alias), Some(&target)) if self.answers == 0 => {
                written(alias.owner, CNAME, target)
            }
            _ => &[],
        };
        self.body.push(name.len() as u8);
        self.body.extend_from_slice(name);
        for &span in &self.spans {
            let rdata = written(owner, rrtype, span);
            self.body.extend((rdata.len() as u16).to_be_bytes());
            self.body.extend_from_slice(rdata);
        }
        (begin, self.body.len() as u32)
    }
}
