//! Which view a client belongs to, and which zones it can't see (`dns_node.dns.answer.views`).
//!
//! Signed queries are handed up, so keys don't matter here.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::Deserialize;

use crate::access::Networks;
use crate::client::Client;
use crate::device_id::DeviceId;
use crate::devices::Devices;
use crate::geo::Geo;
use crate::router_options::{Forwarded, Mac};

/// One of `views`, as far as the core reads it.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Section {
    name: String,
    networks: Vec<String>,
    countries: Vec<String>,
    continents: Vec<String>,
    devices: Vec<String>,
    zones: Vec<String>,
    recursion: Option<bool>,
    routes: Option<Vec<Route>>,
}

#[derive(Deserialize)]
struct Route {
    suffix: String,
}

/// A group of clients.
#[derive(Clone, Debug, Default)]
pub struct View {
    /// Its place in `views`; that after the last for the clients of no view.
    pub number: usize,
    /// Its name; empty for the clients of no view.
    pub name: String,
    /// The apexes of the zones that don't exist for its clients, in wire form, sorted.
    pub hidden: Vec<Vec<u8>>,
    /// Whether its clients may have questions resolved; None: `access.recursion` decides.
    pub recursion: Option<bool>,
    /// The suffixes of its own routes, sorted; None: it has those of `recursion`.
    pub routes: Option<Vec<Vec<u8>>>,
    /// Those of the zones that it lists.
    zones: Vec<Vec<u8>>,
    /// The items of its `devices`.
    devices: Vec<String>,
}

/// The settings for an id that a device or a view lists.
#[derive(Clone, Copy, Debug, Default)]
struct ListedId {
    view_number: Option<usize>,
    is_roaming: bool,
}

/// The result of `Views::identify`.
pub struct Identified<'a> {
    /// The view of the client.
    pub view: &'a View,
    /// The id that the client has claimed, if it is listed and counts at this address.
    pub device_id: Option<&'a DeviceId>,
    /// Whether the client may use the resolver.
    pub may_recurse: bool,
}

/// The views of a node.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "Vec<Section>")]
pub struct Views {
    named: Vec<View>,
    others: View,
    ipv4: Ranges<u32>,
    ipv6: Ranges<u128>,
    /// Codes with the number of a view, in the order of the views.
    countries: Vec<([u8; 2], u8)>,
    continents: Vec<([u8; 2], u8)>,
    first_by_place: u8,
    /// The addresses of the devices that views list, sorted, each with the number of its view.
    by_device: Vec<(IpAddr, usize)>,
    /// The MAC addresses of these devices, in the same form.
    by_mac: Vec<(Mac, usize)>,
    by_id: BTreeMap<DeviceId, ListedId>,
}

impl Views {
    /// No views; what the generated defaults call.
    pub fn of(_none: &[()]) -> Self {
        Views::default()
    }

    /// Hide the zones at *private*, and those that views list, from all views that don't list them.
    /// The parts of *shown* replace the lists of the views.
    pub fn hide(&mut self, mut private: Vec<Vec<u8>>, shown: Vec<Vec<Vec<u8>>>) {
        self.named.iter_mut().zip(shown).for_each(|(view, zones)| view.zones = zones);
        private.extend(self.named.iter().flat_map(|view| view.zones.iter().cloned()));
        private.sort_unstable();
        private.dedup();
        for view in &mut self.named {
            let hidden = private.iter().filter(|apex| view.zones.binary_search(apex).is_err());
            view.hidden = hidden.cloned().collect();
        }
        self.others.hidden = private;
    }

    /// Put the identifiers of *devices* into the first view that lists them.
    pub fn assign(&mut self, devices: &Devices) {
        self.by_device = self.index(devices, |text| text.parse().ok());
        self.by_mac = self.index(devices, Mac::parse);
        let listed = |(id, is_roaming)| (id, ListedId { view_number: None, is_roaming });
        self.by_id = devices.ids().map(listed).collect();
        for (id, number) in self.index(devices, DeviceId::parse) {
            self.by_id.entry(id).or_default().view_number = Some(number);
        }
    }

    /// Return the identifiers that *parse* accepts, sorted, each with the number of its view.
    fn index<T: Copy + Ord>(
        &self,
        devices: &Devices,
        parse: fn(&str) -> Option<T>,
    ) -> Vec<(T, usize)> {
        let views = self.named.iter();
        let items = views.flat_map(|view| view.devices.iter().map(|item| (item, view.number)));
        devices.index(items, parse)
    }

    /// Accept the *ids* too, without giving them a view.
    pub fn list_ids(&mut self, ids: impl Iterator<Item = DeviceId>) {
        for id in ids {
            self.by_id.entry(id).or_default();
        }
    }

    /// Say whether there is no view.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Return whether a view allows recursion regardless of `access.recursion`.
    pub fn has_recursion(&self) -> bool {
        self.named.iter().any(|view| view.recursion == Some(true))
    }

    /// Return the view and the rights of *client*, as `_identify` in `dns_node.dns.answer.respond`
    /// does. *named* comes from a router or the neighbour table; *recursion* is `access.recursion`.
    #[inline]
    pub fn identify(
        &self,
        client: &Client,
        named: Forwarded,
        recursion: &Networks,
        geo: &Geo,
    ) -> Identified<'_> {
        let view = self.view_of(named.address.unwrap_or(client.address), named.mac, geo);
        let may_recurse = view.recursion.unwrap_or_else(|| recursion.lists(client.address));
        let by_id = client.claimed_id.as_ref().and_then(|id| self.accept_id(id, view, may_recurse));
        by_id.unwrap_or(Identified { view, device_id: None, may_recurse })
    }

    /// Return the client with the *claimed* id, or None if the id does not count. The view
    /// *present* and *may_recurse* apply without the id.
    ///
    /// Ids can be guessed, so an id never adds a private zone, and it opens the resolver only to a
    /// roaming device.
    fn accept_id<'a>(
        &'a self,
        claimed: &DeviceId,
        present: &'a View,
        may_recurse: bool,
    ) -> Option<Identified<'a>> {
        let (id, listed) = self.by_id.get_key_value(claimed)?;
        let view = listed.view_number.map_or(present, |number| &self.named[number]);
        let adds_zones = view.number != present.number
            && view.zones.iter().any(|apex| present.zones.binary_search(apex).is_err());
        if adds_zones || !(listed.is_roaming || may_recurse) {
            return None;
        }
        Some(Identified { view, device_id: Some(id), may_recurse: view.recursion.unwrap_or(true) })
    }

    /// Return the view of the client at *address*. Its *mac* takes precedence.
    #[inline]
    fn view_of(&self, address: IpAddr, mac: Option<Mac>, geo: &Geo) -> &View {
        if self.is_empty() {
            return &self.others;
        }
        if let Some(Ok(at)) = mac.map(|mac| self.by_mac.binary_search_by_key(&mac, |each| each.0)) {
            return &self.named[self.by_mac[at].1];
        }
        let address = address.to_canonical();
        match self.by_device.binary_search_by_key(&address, |each| each.0) {
            Ok(at) => &self.named[self.by_device[at].1],
            Err(_) => self.find(address, geo).0,
        }
    }

    /// Return the view of *address*, and the length of a prefix of it in which all addresses have
    /// that view.
    pub fn find(&self, address: IpAddr, geo: &Geo) -> (&View, u8) {
        if self.is_empty() {
            return (&self.others, 0);
        }
        let (mut first, mut prefix) = match address {
            IpAddr::V4(address) => self.ipv4.find(address.into(), 32),
            IpAddr::V6(address) => self.ipv6.find(address.into(), 128),
        };
        if self.first_by_place < first {
            let region = geo.region(address);
            first = first.min(first_with(&self.countries, region.country));
            first = first.min(first_with(&self.continents, region.continent));
            prefix = prefix.max(region.prefix);
        }
        (self.named.get(usize::from(first)).unwrap_or(&self.others), prefix)
    }
}

fn first_with(codes: &[([u8; 2], u8)], wanted: [u8; 2]) -> u8 {
    codes.iter().find(|(code, _)| *code == wanted).map_or(u8::MAX, |&(_, number)| number)
}

impl TryFrom<Vec<Section>> for Views {
    type Error = &'static str;

    fn try_from(sections: Vec<Section>) -> Result<Self, Self::Error> {
        let nobody = u8::try_from(sections.len()).map_err(|_| "too many views")?;
        let mut views = Views { first_by_place: nobody, ..Views::default() };
        let (mut ipv4, mut ipv6, mut own) = (Vec::new(), Vec::new(), Vec::new());
        for (number, section) in (0..nobody).zip(&sections) {
            for text in &section.networks {
                put_network(text, number, &mut ipv4, &mut ipv6).ok_or("not a network")?;
            }
            let coded = |code: &String| Some((code.as_bytes().try_into().ok()?, number));
            views.countries.extend(section.countries.iter().filter_map(coded));
            views.continents.extend(section.continents.iter().filter_map(coded));
            if !section.countries.is_empty() || !section.continents.is_empty() {
                views.first_by_place = views.first_by_place.min(number);
            }
            let zones = section.zones.iter().map(|text| wire_name(text));
            let mut zones = zones.collect::<Option<Vec<_>>>().ok_or("not a name")?;
            zones.sort_unstable();
            own.push(zones);
        }
        for (number, (section, zones)) in sections.into_iter().zip(own).enumerate() {
            views.named.push(View {
                number,
                name: section.name,
                hidden: Vec::new(),
                zones,
                devices: section.devices,
                recursion: section.recursion,
                routes: section.routes.as_deref().map(suffixes).transpose()?,
            });
        }
        views.others.number = nobody.into();
        views.hide(Vec::new(), Vec::new());
        views.ipv4 = Ranges::of(ipv4, nobody);
        views.ipv6 = Ranges::of(ipv6, nobody);
        Ok(views)
    }
}

fn suffixes(routes: &[Route]) -> Result<Vec<Vec<u8>>, &'static str> {
    let found = routes.iter().map(|route| wire_name(&route.suffix));
    let mut found = found.collect::<Option<Vec<_>>>().ok_or("not a name")?;
    found.sort_unstable();
    Ok(found)
}

/// The first and the last address of a network, and the number of its view.
type Span = (u128, u128, u8);

fn put_network(text: &str, number: u8, ipv4: &mut Vec<Span>, ipv6: &mut Vec<Span>) -> Option<()> {
    if text == "any" {
        ipv4.push((0, u32::MAX.into(), number));
        ipv6.push((0, u128::MAX, number));
        return Some(());
    }
    let (address, length) = text.split_once('/').unwrap_or((text, ""));
    let (spans, address, bits) = match address.parse().ok()? {
        IpAddr::V4(address) => (ipv4, u32::from(address).into(), 32),
        IpAddr::V6(address) => (ipv6, u128::from(address), 128),
    };
    let length: u32 = if length.is_empty() { bits } else { length.parse().ok()? };
    let rest = u128::MAX.checked_shr(128 - bits.checked_sub(length)?).unwrap_or(0);
    spans.push((address & !rest, address | rest, number));
    Some(())
}

/// All addresses of one family (`dns_node.config.network_ranges`): the first of each range, from 0
/// upward, and the number of its view.  Neighbours have different numbers.
#[derive(Clone, Debug, Default)]
struct Ranges<T> {
    starts: Vec<T>,
    owners: Vec<u8>,
}

impl<T: Copy + Ord + Into<u128> + TryFrom<u128>> Ranges<T> {
    /// Networks never overlap in part, so those around an address are a stack.
    fn of(mut spans: Vec<Span>, nobody: u8) -> Self {
        spans.sort_unstable_by_key(|&(first, last, number)| (first, !last, number));
        let mut ranges = Ranges { starts: Vec::new(), owners: Vec::new() };
        ranges.change(Some(0), nobody);
        let mut around: Vec<(u128, u8)> = Vec::new();
        let owner = |around: &[(u128, u8)]| around.last().map_or(nobody, |each| each.1);
        for span in spans.into_iter().map(Some).chain([None]) {
            while let Some(&(last, _)) = around.last() {
                if span.is_some_and(|(first, ..)| first <= last) {
                    break;
                }
                around.pop();
                ranges.change(last.checked_add(1), owner(&around));
            }
            if let Some((first, last, number)) = span {
                around.push((last, number.min(owner(&around))));
                ranges.change(Some(first), owner(&around));
            }
        }
        ranges
    }

    /// Give *owner* the addresses from *start* on, if the family has that address.
    fn change(&mut self, start: Option<u128>, owner: u8) {
        let Some(start) = start.and_then(|start| T::try_from(start).ok()) else { return };
        if self.starts.last() == Some(&start) {
            self.starts.pop();
            self.owners.pop();
        }
        if self.owners.last() != Some(&owner) {
            self.starts.push(start);
            self.owners.push(owner);
        }
    }

    /// The owner of *address*, and the shortest prefix of it that lies within its range.
    fn find(&self, address: T, bits: u32) -> (u8, u8) {
        let at = self.starts.partition_point(|&start| start <= address);
        let apart = |other: u128| (address.into() ^ other).leading_zeros() + bits + 1 - 128;
        let below = self.starts[at - 1].into().checked_sub(1).map_or(0, apart);
        let above = self.starts.get(at).map_or(0, |&start| apart(start.into()));
        (self.owners[at - 1], below.max(above) as u8)
    }
}

/// The wire form, in lower case, of an absolute name as zone files write it.
fn wire_name(text: &str) -> Option<Vec<u8>> {
    let (mut wire, mut label) = (vec![0], 0);
    let mut octets = if text == "." { "" } else { text }.bytes();
    while let Some(mut octet) = octets.next() {
        if octet == b'.' {
            label = wire.len();
            wire.push(0);
            continue;
        }
        if octet == b'\\' {
            octet = octets.next()?;
            if octet.is_ascii_digit() {
                let digits = [octet, octets.next()?, octets.next()?];
                octet = std::str::from_utf8(&digits).ok()?.parse().ok()?;
            }
        }
        wire.push(octet.to_ascii_lowercase());
        wire[label] = u8::checked_add(wire[label], 1)?;
    }
    if wire[label] != 0 {
        wire.push(0);
    }
    Some(wire)
}
