//! Whom a question may be asked without more ado: zone cuts and their servers, as Python tells them
//! (`dns_node.resolver.pipeline.native_miss`), and what was seen of the servers since.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;

use crate::recursion::chance::Chance;
use crate::recursion::known::{Known, Manner, Seen, CLIENT_COOKIE_OCTETS, COOKIE_OCTETS_MAX};
use crate::recursion::zone_key::ZoneKey;

/// Cuts of one generation: of those that were not used lately half are forgotten at a time.
const CUTS_MAX: usize = 8192;
/// Servers that are known at once.
const SERVERS_MAX: usize = 16_384;
/// Servers of one cut among which there is a choice.
const CHOICES_MAX: usize = 13;
/// A cut whose questions had to be handed up so often, and one of ten, is left alone.
const FAILURES_MAX: u32 = 3;
/// How long.
const REST_S: f64 = 60.0;
/// Slower servers are Python's to wait for.
const RTT_US_MAX: u32 = 800_000;
/// Questions that wait at one cut whose servers have been silent for so long; Python hears of what
/// goes beyond, and bounds it.
const SILENT_MAX: u32 = 100;
const SILENCE_S: f64 = 0.1;

/// A server of a cut.
#[derive(Clone, Copy, Debug)]
pub struct AskedServer {
    /// Where it is.
    pub address: SocketAddr,
    /// How long it takes, in microseconds.
    pub rtt_us: u32,
    /// How it is asked.
    pub manner: Manner,
}

/// A zone cut whose servers may be asked.
#[derive(Clone, Debug)]
pub struct CutFacts {
    /// Who is asked; nobody: questions below are handed up.
    pub servers: Vec<AskedServer>,
    /// Names with more labels than that below the cut are handed up.
    pub depth_max: usize,
    /// The servers are resolvers, which are asked with RD and answer from any zone.
    pub is_forward: bool,
    /// Until when it holds (Unix time).
    pub expires_s: f64,
    /// The keys of a signed zone, with which its answers have to be validated.
    pub keys: Option<Vec<ZoneKey>>,
}

/// The load of a cut at the moment (`dns_node.resolver.upstreams.zone_load`).
#[derive(Clone, Copy, Debug, Default)]
struct Load {
    outstanding: u32,
    answered_s: f64,
    asked: u32,
    failures: u32,
}

struct Cut {
    servers: Vec<(u32, u32)>,
    depth_max: usize,
    is_forward: bool,
    expires_s: f64,
    keys: Option<Vec<ZoneKey>>,
    load: Load,
    /// It is not to be asked, whoever says so, until it expires.
    is_resting: bool,
}

/// The server to ask for a name.
#[derive(Clone, Copy, Debug)]
pub struct Choice {
    /// The server, for `Cuts::server`.
    pub server: u32,
    /// Octets of the zone's name, at the end of the name.
    pub zone_octets: usize,
    /// The server is a resolver.
    pub is_forward: bool,
    /// The zone is signed, and its answers have to be validated.
    pub is_signed: bool,
    /// There is no other one.
    pub is_alone: bool,
    /// How long it takes, in microseconds.
    pub rtt_us: u32,
}

/// How a question ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// There is an answer, be it that the name does not exist.
    Answered,
    /// The reply has to be handed up.
    HandedUp,
    /// Nothing came.
    Silence,
}

/// The cuts and their servers.
pub struct Cuts {
    /// Questions that may wait at one cut whose servers are slow.
    pub outstanding_max: u32,
    /// Names at and below which all is handed up, unless there is a cut below them.
    handed_up: HashSet<Box<[u8]>>,
    /// Those that were used since the others were.
    fresh: HashMap<Box<[u8]>, Cut>,
    old: HashMap<Box<[u8]>, Cut>,
    servers: Vec<Known>,
    numbers: HashMap<SocketAddr, u32>,
}

impl Default for Cuts {
    fn default() -> Self {
        Cuts {
            outstanding_max: 128,
            handed_up: HashSet::new(),
            fresh: HashMap::new(),
            old: HashMap::new(),
            servers: Vec::new(),
            numbers: HashMap::new(),
        }
    }
}

impl Cuts {
    /// Hand up all that is at and below *names*, unless there is a cut at or below them.
    pub fn hand_up(&mut self, names: impl Iterator<Item = Box<[u8]>>) {
        self.handed_up = names.collect();
    }

    /// Whether *name* (in lower case) is at or below one of the names that are handed up, itself
    /// below the zone of *zone_octets*: the servers of that zone don't speak for it.
    pub fn is_handed_up(&self, name: &[u8], zone_octets: usize) -> bool {
        let mut at = 0;
        while name.len() - at > zone_octets {
            if self.handed_up.contains(&name[at..]) {
                return true;
            }
            at += 1 + usize::from(name[at]);
        }
        false
    }

    /// Hold *facts* of the cut at *apex* (in lower case) from now on.  None when the kernel has no
    /// chance to give.
    pub fn put(
        &mut self,
        apex: &[u8],
        facts: &CutFacts,
        now_s: f64,
        chance: &mut Chance,
    ) -> Option<()> {
        let known = self.fresh.get(apex).or_else(|| self.old.get(apex));
        if known.is_some_and(|cut| cut.is_resting && now_s < cut.expires_s) {
            return Some(());
        }
        let load = known.filter(|cut| !cut.is_resting).map_or(Load::default(), |cut| cut.load);
        if self.numbers.len() + facts.servers.len() > SERVERS_MAX {
            // Questions in flight have numbers of servers; these stay what they are.
            self.fresh.clear();
            self.old.clear();
            self.numbers.clear();
        }
        let mut servers = Vec::with_capacity(facts.servers.len().min(CHOICES_MAX));
        for server in facts.servers.iter().take(CHOICES_MAX) {
            servers.push((self.number_of(server, chance)?, server.rtt_us));
        }
        self.old.remove(apex);
        self.keep(
            apex.into(),
            Cut {
                servers,
                depth_max: facts.depth_max,
                is_forward: facts.is_forward,
                expires_s: facts.expires_s,
                keys: facts.keys.clone(),
                load,
                is_resting: false,
            },
        );
        Some(())
    }

    fn keep(&mut self, apex: Box<[u8]>, cut: Cut) {
        if self.fresh.len() >= CUTS_MAX {
            self.old = std::mem::take(&mut self.fresh);
        }
        self.fresh.insert(apex, cut);
    }

    fn number_of(&mut self, server: &AskedServer, chance: &mut Chance) -> Option<u32> {
        if let Some(&number) = self.numbers.get(&server.address) {
            let known = &mut self.servers[number as usize];
            known.manner = server.manner;
            if !server.manner.has_cookie {
                known.cookie_octets = 0;
            } else if known.cookie_octets == 0 {
                known.cookie_octets = CLIENT_COOKIE_OCTETS;
            }
            return Some(number);
        }
        let mut cookie = [0; COOKIE_OCTETS_MAX];
        cookie[..CLIENT_COOKIE_OCTETS].copy_from_slice(&chance.octets::<CLIENT_COOKIE_OCTETS>()?);
        let cookie_octets = if server.manner.has_cookie { CLIENT_COOKIE_OCTETS } else { 0 };
        let known = Known {
            address: server.address,
            manner: server.manner,
            cookie,
            cookie_octets,
            seen: Seen::default(),
        };
        let number = self.numbers.len() as u32;
        // After all were forgotten their places are used again.
        match self.servers.get_mut(number as usize) {
            Some(place) => *place = known,
            None => self.servers.push(known),
        }
        self.numbers.insert(server.address, number);
        Some(number)
    }

    /// Forget all cuts, as when the settings change.
    pub fn clear(&mut self) {
        self.fresh.clear();
        self.old.clear();
    }

    /// Forget the cuts at and below *apex*.
    pub fn remove_subtree(&mut self, apex: &[u8]) {
        let is_other = |name: &[u8]| !crate::name::is_at_or_below(name, apex);
        self.fresh.retain(|name, _| is_other(name));
        self.old.retain(|name, _| is_other(name));
    }

    /// The number of cuts that are held.
    pub fn len(&self) -> usize {
        self.fresh.len() + self.old.len()
    }

    /// Whether there is no cut.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The octets of the name of the deepest cut for *qname* (in lower case) whose servers are its
    /// own; None for no cut, or resolvers.
    pub fn zone_octets(&mut self, qname: &[u8]) -> Option<usize> {
        let (at, _) = self.enclosing(qname)?;
        (!self.fresh.get(&qname[at..])?.is_forward).then_some(qname.len() - at)
    }

    /// Whether the answer for *qname* (in lower case) would have to be validated.
    pub fn is_signed(&mut self, qname: &[u8]) -> bool {
        let Some((at, _)) = self.enclosing(qname) else { return false };
        self.fresh.get(&qname[at..]).is_some_and(|cut| cut.keys.is_some())
    }

    /// The keys of the cut *apex*; none when it is not signed, or not known any more.
    pub fn keys(&mut self, apex: &[u8]) -> &mut [ZoneKey] {
        self.fresh.get_mut(apex).and_then(|cut| cut.keys.as_deref_mut()).unwrap_or_default()
    }

    /// Choose whom to ask for *qname* (in lower case); None when it has to be handed up.
    pub fn choose(&mut self, qname: &[u8], now_s: f64, chance: &mut Chance) -> Option<Choice> {
        let (at, depth) = self.enclosing(qname)?;
        let apex = &qname[at..];
        let cut = self.fresh.get_mut(apex)?;
        if cut.expires_s <= now_s {
            self.fresh.remove(apex);
            return None;
        }
        if depth > cut.depth_max || cut.is_flooded(now_s, self.outstanding_max) {
            return None;
        }
        let (server, rtt_us) = cut.choose(chance)?;
        cut.load.asked = cut.load.asked.saturating_add(1);
        cut.load.outstanding += 1;
        let (is_forward, is_alone) = (cut.is_forward, cut.servers.len() == 1);
        let is_signed = cut.keys.is_some();
        let zone_octets = apex.len();
        Some(Choice { server, zone_octets, is_forward, is_signed, is_alone, rtt_us })
    }

    /// Where in *qname* the name of its deepest cut begins, which is a fresh one from now on, and
    /// how many labels are before it; None when there is no cut, or all is handed up.
    fn enclosing(&mut self, qname: &[u8]) -> Option<(usize, usize)> {
        if self.is_empty() {
            return None;
        }
        let (mut at, mut depth) = (0, 0);
        loop {
            let apex = &qname[at..];
            if self.fresh.contains_key(apex) {
                return Some((at, depth));
            }
            if let Some((apex, cut)) = self.old.remove_entry(apex) {
                self.keep(apex, cut);
                return Some((at, depth));
            }
            if apex.len() == 1 || self.handed_up.contains(apex) {
                return None;
            }
            at += 1 + usize::from(apex[0]);
            depth += 1;
        }
    }

    /// A question at the cut *apex* has come to its end.
    pub fn note_end(&mut self, apex: &[u8], end: End, now_s: f64) {
        let Some(cut) = self.fresh.get_mut(apex) else { return };
        let load = &mut cut.load;
        load.outstanding = load.outstanding.saturating_sub(1);
        if end != End::Silence {
            load.answered_s = now_s;
        }
        match end {
            End::Answered => (),
            // It is Python's to say when it may be asked again.
            End::Silence => drop(self.fresh.remove(apex)),
            End::HandedUp => {
                load.failures += 1;
                if load.failures >= FAILURES_MAX && load.failures > load.asked / 10 {
                    cut.servers.clear();
                    (cut.is_resting, cut.expires_s) = (true, now_s + REST_S);
                }
            }
        }
    }

    /// A server by its number.
    pub fn server(&mut self, number: u32) -> &mut Known {
        &mut self.servers[number as usize]
    }

    /// Take note of what was seen of a server.
    pub fn note(&mut self, number: u32, note: impl FnOnce(&mut Seen)) {
        note(&mut self.servers[number as usize].seen);
    }

    /// Tell what was seen of each server since the last time.
    pub fn drain_seen(&mut self, mut tell: impl FnMut(SocketAddr, Seen)) {
        for server in &mut self.servers {
            let seen = std::mem::take(&mut server.seen);
            if seen != Seen::default() {
                tell(server.address, seen);
            }
        }
    }
}

impl Cut {
    /// One of the servers that take hardly longer than the best one: a choice is one thing more
    /// that has to be guessed.
    fn choose(&self, chance: &mut Chance) -> Option<(u32, u32)> {
        let best_us = self.servers.iter().map(|server| server.1).min()?;
        if best_us > RTT_US_MAX {
            return None;
        }
        let limit_us = best_us + best_us / 2 + 5000;
        let good = self.servers.iter().filter(|server| server.1 <= limit_us);
        let count = good.clone().count();
        let number = if count > 1 { chance.below(count)? } else { 0 };
        good.copied().nth(number)
    }

    fn is_flooded(&self, now_s: f64, outstanding_max: u32) -> bool {
        if self.is_forward {
            return false;
        }
        let load = &self.load;
        let is_silent = now_s - load.answered_s > SILENCE_S;
        load.outstanding >= outstanding_max || load.outstanding >= SILENT_MAX && is_silent
    }
}

#[cfg(test)]
mod tests;
