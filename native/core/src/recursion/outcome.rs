//! How questions end: with a reply that is kept, with one that is not, or without any.

use std::io::ErrorKind;

use crate::cached_reply::Key;
use crate::recursion::compose::CacheableMessage;
use crate::recursion::cuts::{Cuts, End};
use crate::recursion::question::is_reply;
use crate::recursion::reply::{Reading, SentQuestion};
use crate::recursion::zone_key::ZoneKey;
use crate::recursion::Misses;

/// Datagrams of one socket that are looked at in one turn.
const DATAGRAMS_MAX: usize = 8;
const HEADER_OCTETS: usize = 12;

/// The result of reading a socket.
#[derive(Debug, PartialEq, Eq)]
pub enum Heard {
    /// Nothing that ends the question.
    Nothing,
    /// The reply, of so many octets.
    Reply(usize),
    /// It can't be asked.
    Failure,
}

impl Misses {
    /// Look at what the socket of question *number* has.
    ///
    /// What is not the reply is counted and never ends the question: who guesses must not be able
    /// to have it given up.
    pub fn hear(&mut self, number: u32) -> Heard {
        for _ in 0..DATAGRAMS_MAX {
            let ask = self.asks.get(number);
            let Some(socket) = &ask.socket else { return Heard::Nothing };
            match socket.recv(&mut self.datagram) {
                Ok(size) => {
                    let server = self.cuts.server(ask.choice.server);
                    let datagram = &self.datagram[..size];
                    if is_reply(&ask.query, ask.qname.len(), datagram, server.manner) {
                        return Heard::Reply(size);
                    }
                    ask.near_misses += 1;
                    self.cuts.note(ask.choice.server, |seen| seen.near_misses += 1);
                }
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock => return Heard::Nothing,
                    ErrorKind::Interrupted => (),
                    // It is not there (ICMP), or can't be reached.
                    _ => return Heard::Failure,
                },
            }
        }
        Heard::Nothing
    }

    /// End question *number* with the reply of *size* octets that was heard last, which `message`
    /// makes a message of; None when its clients are to be handed up.  *is_ours* says whether a name
    /// that an alias leads to is in one of our zones.
    pub fn finish(
        &mut self,
        number: u32,
        size: usize,
        now_s: f64,
        is_ours: impl FnMut(&[u8]) -> bool,
    ) -> Option<()> {
        self.asks.end(number);
        let ask = &*self.asks.get(number);
        let choice = ask.choice;
        let rtt_us = ask.sent.elapsed().as_micros() as u64;
        self.cuts.note(choice.server, |seen| {
            seen.answered += 1;
            seen.rtt_us += rtt_us;
        });
        let sent = SentQuestion {
            qname: &ask.qname,
            qtype: ask.qtype,
            zone_octets: choice.zone_octets,
            is_forward: choice.is_forward,
            is_signed: choice.is_signed,
        };
        let apex = &ask.qname[ask.qname.len() - choice.zone_octets..];
        let message = &self.datagram[..size];
        let is_plain = self.reading.read(message, &sent).is_some()
            && !leads_away(&self.reading, &self.cuts, choice.zone_octets, is_ours)
            && (!choice.is_signed
                || self.reading.validate(&sent, self.cuts.keys(apex), now_s).is_some());
        let option = self.reading.cookie().filter(|place| place.0 < place.1);
        let option = option.map(|(start, end)| &message[start..end]);
        let is_from_it = self.cuts.server(choice.server).take_cookie(option);
        let is_good = is_plain && is_from_it && ask.near_misses == 0;
        let end = if is_good { End::Answered } else { End::HandedUp };
        self.cuts.note_end(apex, end, now_s);
        (end == End::Answered).then_some(())
    }

    /// What is kept of the reply that ended question *number* last: for clients that set DO, or for
    /// the others.
    pub fn message(&mut self, number: u32, is_do: bool) -> Option<CacheableMessage<'_>> {
        let key = Key { is_do, ..self.asks.get(number).key() };
        self.composer.compose(&self.reading, key, &self.config.cache)
    }

    /// Whether that reply was validated.
    pub fn is_secure(&self) -> bool {
        self.reading.is_secure()
    }

    /// Return what is kept of *message*, whose question is the one that was *sent*, where its zone
    /// has *keys*; None when it has to be handed up.
    pub fn judge<'m>(
        &'m mut self,
        message: &[u8],
        sent: &SentQuestion<'m>,
        is_do: bool,
        keys: &mut [ZoneKey],
        now_s: f64,
    ) -> Option<CacheableMessage<'m>> {
        let question = message.get(HEADER_OCTETS..)?.get(..sent.qname.len() + 4)?;
        self.reading.read(message, sent)?;
        if leads_away(&self.reading, &self.cuts, sent.zone_octets, |_| false) {
            return None;
        }
        if sent.is_signed {
            self.reading.validate(sent, keys, now_s)?;
        }
        let qclass =
            u16::from_be_bytes([question[question.len() - 2], question[question.len() - 1]]);
        let key =
            Key { qname: sent.qname, qtype: sent.qtype, qclass, is_do, is_cd: false, scope: 0 };
        self.composer.compose(&self.reading, key, &self.config.cache)
    }

    /// End question *number*, to which there is no reply; its clients are to be handed up.
    pub fn give_up(&mut self, number: u32, now_s: f64) {
        self.asks.end(number);
        let ask = self.asks.get(number);
        self.cuts.note(ask.choice.server, |seen| seen.failed += 1);
        let apex = &ask.qname[ask.qname.len() - ask.choice.zone_octets..];
        self.cuts.note_end(apex, End::Silence, now_s);
    }
}

/// Whether an alias leads to a name that is others' to speak for, though it is in the zone: that is
/// Python's to follow (`dns_node.resolver.iterator.local_data.is_elsewhere`).
fn leads_away(
    reading: &Reading,
    cuts: &Cuts,
    zone_octets: usize,
    mut is_ours: impl FnMut(&[u8]) -> bool,
) -> bool {
    reading.targets().any(|name| cuts.is_handed_up(name, zone_octets) || is_ours(name))
}
