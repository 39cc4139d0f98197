//! Encodes and parses mDNS queries and responses for one name.

use althing_protocol::{PublicKey, RealmId};
use simple_dns::rdata::{NSEC, RData, SRV, TXT};
use simple_dns::{
    CLASS, Name, OPCODE, Packet, PacketFlag, ParsingOptions, QTYPE, Question, ResourceRecord,
    SimpleDnsError, TYPE, WritingOptions,
};
use std::{
    io,
    net::{IpAddr, SocketAddr},
};

/// Record TTL. With the usual 120 s, resolvers would cache a dead machine's address for that long.
const TTL_S: u32 = 5;
/// The TXT record key that distinguishes a member's answer from another host's.
const MARK: &str = "althing-realm";
/// Limit on the questions that are answered from one packet.
const QUESTIONS_MAX: usize = 8;

/// The name of a realm, an app or a member.
pub(super) struct Subject {
    name: String,
    /// The first digits of the realm's id.
    realm: String,
}

/// A query for the name, saved so that a unicast response can echo it.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Asked {
    id: u16,
    kinds: Vec<QTYPE>,
    /// A cached address that answers all questions, and has at least half its TTL left (RFC 6762, section 7.1).
    pub(super) known: Option<IpAddr>,
}

#[derive(Debug, PartialEq)]
pub(super) enum Heard {
    Question(Asked),
    /// A host outside the realm is about to claim the name for this address.
    Probe(IpAddr),
    /// A host has answered for the name. Only an answer for a member's name has a port.
    Answer {
        mark: Mark,
        address: IpAddr,
        port: Option<u16>,
    },
}

/// Which realm a response came from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Mark {
    Ours,
    OtherRealm,
    Missing,
}

impl Subject {
    pub(super) fn new(name: &str, realm: &RealmId) -> Self {
        Self { name: name.to_owned(), realm: realm.to_string()[..16].to_owned() }
    }

    /// The name under which the other members look for the node with `key`.
    pub(super) fn of_member(key: &PublicKey, realm: &RealmId) -> Self {
        Self::new(&format!("althing-{}.local", &key.to_string()[..16]), realm)
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Parses a packet. Returns `None` if it is malformed or concerns other names.
    pub(super) fn read(&self, bytes: &[u8]) -> Option<Heard> {
        if !self.is_mentioned_in(bytes) {
            return None;
        }
        self.find_in(&parse(bytes)?)
    }

    /// Most packets are about printers and speakers, and are not worth parsing.
    pub(super) fn is_mentioned_in(&self, bytes: &[u8]) -> bool {
        let word = self.name.split('.').next().unwrap_or(&self.name).as_bytes();
        bytes.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word))
    }

    /// Returns what `packet` says about this name.
    pub(super) fn find_in(&self, packet: &Packet<'_>) -> Option<Heard> {
        if !packet.has_flags(PacketFlag::RESPONSE) {
            return self.read_query(packet);
        }
        let records = packet.answers.iter().chain(&packet.additional_records);
        // A TTL of 0 marks a goodbye record.
        let records: Vec<_> =
            records.filter(|record| record.ttl > 0 && self.is(&record.name)).cloned().collect();
        let port = records.iter().find_map(|record| match &record.rdata {
            RData::SRV(service) => Some(service.port),
            _ => None,
        });
        let address = self.lowest_address(&records)?;
        Some(Heard::Answer { mark: self.mark_in(&records), address, port })
    }

    fn read_query(&self, packet: &Packet<'_>) -> Option<Heard> {
        let questions = packet.questions.iter().filter(|question| self.is(&question.qname));
        let kinds = Vec::from_iter(questions.map(|question| question.qtype).take(QUESTIONS_MAX));
        if kinds.is_empty() {
            return None;
        }
        if let Some(proposed) = self.lowest_address(&packet.name_servers)
            && self.mark_in(&packet.additional_records) != Mark::Ours
        {
            return Some(Heard::Probe(proposed));
        }
        let known = packet
            .answers
            .iter()
            .filter(|record| self.is(&record.name) && record.ttl >= TTL_S.div_ceil(2))
            .filter(|record| {
                kinds.iter().all(|kind| *kind == QTYPE::TYPE(record.rdata.type_code()))
            })
            .find_map(address_in);
        Some(Heard::Question(Asked { id: packet.id(), kinds, known }))
    }

    /// The order of `IpAddr` is the one that decides between simultaneous probes: by type, then by bytes.
    fn lowest_address(&self, records: &[ResourceRecord<'_>]) -> Option<IpAddr> {
        records.iter().filter(|record| self.is(&record.name)).filter_map(address_in).min()
    }

    fn mark_in(&self, records: &[ResourceRecord<'_>]) -> Mark {
        for record in records.iter().filter(|record| self.is(&record.name)) {
            if let RData::TXT(text) = &record.rdata
                && let Some((_, realm)) = text.iter_raw().find(|(key, _)| *key == MARK.as_bytes())
            {
                let is_ours = realm == Some(self.realm.as_bytes());
                return if is_ours { Mark::Ours } else { Mark::OtherRealm };
            }
        }
        Mark::Missing
    }

    fn is(&self, name: &Name<'_>) -> bool {
        let mut labels = name.as_bytes();
        let is_next =
            |own: &str| labels.next().is_some_and(|it| it.eq_ignore_ascii_case(own.as_bytes()));
        self.name.split('.').all(is_next) && labels.next().is_none()
    }

    pub(super) fn question(&self) -> io::Result<Vec<u8>> {
        let mut packet = Packet::new_query(0);
        packet.questions.push(self.question_for(QTYPE::ANY));
        write(&packet)
    }

    /// Builds a probe. It does not ask for a unicast response, which another user of the port might receive.
    pub(super) fn probe(&self, address: IpAddr) -> io::Result<Vec<u8>> {
        let mut packet = Packet::new_query(0);
        packet.questions.push(self.question_for(QTYPE::ANY));
        packet.name_servers.push(self.record(address_data(address)));
        packet.additional_records.push(self.record(self.mark()?));
        write(&packet)
    }

    /// The multicast answer. It replaces any cached address, which may be another member's.
    pub(super) fn answer(&self, address: IpAddr) -> io::Result<Vec<u8>> {
        let address = address_data(address);
        // Without this list, a resolver waits several seconds for an address of the other IP version.
        let kinds =
            NSEC::from_types(Name::new_unchecked(&self.name), &[address.type_code(), TYPE::TXT]);
        let record = |data| self.record(data).with_cache_flush(true);
        let mut packet = reply(0);
        packet.answers.push(record(address));
        packet.additional_records.extend([self.mark()?, RData::NSEC(kinds)].map(record));
        write(&packet)
    }

    /// The multicast answer for a member that listens for other nodes at `address`.
    pub(super) fn member_answer(&self, address: SocketAddr) -> io::Result<Vec<u8>> {
        let target = Name::new_unchecked(&self.name);
        let service = RData::SRV(SRV { priority: 0, weight: 0, port: address.port(), target });
        let mut packet = reply(0);
        packet.answers.extend([service, address_data(address.ip())].map(|data| self.record(data)));
        write(&packet)
    }

    /// Builds a conventional DNS response for a legacy unicast resolver, such as Android's.
    pub(super) fn direct_answer(&self, address: IpAddr, asked: &Asked) -> io::Result<Vec<u8>> {
        let mut packet = reply(asked.id);
        packet.questions.extend(asked.kinds.iter().map(|kind| self.question_for(*kind)));
        packet.answers.extend([address_data(address), self.mark()?].map(|data| self.record(data)));
        packet.answers.retain(|record| asked.kinds.iter().any(|kind| record.match_qtype(*kind)));
        write(&packet)
    }

    fn mark(&self) -> io::Result<RData<'_>> {
        let text = TXT::new().with_attribute(MARK, Some(self.realm.as_bytes()));
        text.map(RData::TXT).map_err(unwritable)
    }

    fn question_for(&self, kind: QTYPE) -> Question<'_> {
        Question::new(Name::new_unchecked(&self.name), kind, CLASS::IN.into(), false)
    }

    fn record<'a>(&'a self, data: RData<'a>) -> ResourceRecord<'a> {
        ResourceRecord::new(Name::new_unchecked(&self.name), CLASS::IN, TTL_S, data)
    }
}

pub(super) fn parse(bytes: &[u8]) -> Option<Packet<'_>> {
    let options = ParsingOptions::new().mdns(true).with_derived_budget(bytes.len());
    let packet = Packet::parse_with(bytes, options);
    packet.ok().filter(|packet| packet.opcode() == OPCODE::StandardQuery)
}

fn write(packet: &Packet<'_>) -> io::Result<Vec<u8>> {
    packet.build_bytes_vec_with(WritingOptions::new().mdns(true)).map_err(unwritable)
}

fn address_data<'a>(address: IpAddr) -> RData<'a> {
    match address {
        IpAddr::V4(address) => RData::A(address.into()),
        IpAddr::V6(address) => RData::AAAA(address.into()),
    }
}

fn address_in(record: &ResourceRecord<'_>) -> Option<IpAddr> {
    match &record.rdata {
        RData::A(data) => Some(IpAddr::V4(data.address.into())),
        RData::AAAA(data) => Some(IpAddr::V6(data.address.into())),
        _ => None,
    }
}

fn reply<'a>(id: u16) -> Packet<'a> {
    let mut packet = Packet::new_reply(id);
    packet.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);
    packet
}

fn unwritable(error: SimpleDnsError) -> io::Error {
    io::Error::other(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
    use std::net::Ipv4Addr;

    const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 7));

    fn subject(name: &str, realm: u8) -> Subject {
        Subject::new(name, &RealmId([realm; 32]))
    }

    #[test]
    fn distinguishes_members_from_other_realms_and_names() {
        let own = subject("home.local", 1);
        let heard = |from: Subject| own.read(&from.answer(ADDRESS).unwrap());
        let answer = |mark| Some(Heard::Answer { mark, address: ADDRESS, port: None });
        assert_eq!(heard(subject("HOME.local", 1)), answer(Mark::Ours));
        assert_eq!(heard(subject("home.local", 2)), answer(Mark::OtherRealm));
        assert_eq!(heard(subject("homeassistant.local", 2)), None);
        assert_eq!(own.read(&subject("home.home.local", 1).question().unwrap()), None);
    }

    /// Parses a query for `kinds`, which lists a known address if `known_ttl` is set.
    fn asked(own: &Subject, kinds: &[TYPE], known_ttl: Option<u32>) -> Asked {
        let mut query = Packet::new_query(77);
        query.questions.extend(kinds.iter().map(|kind| own.question_for((*kind).into())));
        let known = own.record(address_data(ADDRESS));
        query.answers.extend(known_ttl.map(|ttl| ResourceRecord { ttl, ..known }));
        match own.read(&write(&query).unwrap()) {
            Some(Heard::Question(asked)) => asked,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn unicast_response_echoes_and_answers_every_question() {
        let own = subject("home.local", 1);
        for (kinds, questions, answers) in [
            (vec![TYPE::A], 1, 1),
            (vec![TYPE::AAAA], 1, 0),
            (vec![TYPE::AAAA, TYPE::A], 2, 1),
            (vec![TYPE::A; 100], QUESTIONS_MAX, 1),
        ] {
            let bytes = own.direct_answer(ADDRESS, &asked(&own, &kinds, None)).unwrap();
            let packet = parse(&bytes).unwrap();
            assert_eq!(
                (packet.id(), packet.questions.len(), packet.answers.len()),
                (77, questions, answers)
            );
            assert!(packet.answers.iter().all(|record| !record.cache_flush));
        }
    }

    #[test]
    fn a_known_answer_counts_only_if_it_is_fresh_and_complete() {
        let own = subject("home.local", 1);
        assert_eq!(asked(&own, &[TYPE::A], Some(3)).known, Some(ADDRESS));
        assert_eq!(asked(&own, &[TYPE::A], Some(2)).known, None);
        assert_eq!(asked(&own, &[TYPE::A, TYPE::AAAA], Some(3)).known, None);
    }

    #[test]
    fn only_probes_from_outside_the_realm_compete_for_the_name() {
        let own = subject("home.local", 1);
        let heard = |realm| own.read(&subject("home.local", realm).probe(ADDRESS).unwrap());
        assert!(matches!(heard(1), Some(Heard::Question(_))));
        assert_eq!(heard(2), Some(Heard::Probe(ADDRESS)));
    }

    #[test]
    fn malformed_packets_do_not_panic() {
        let own = subject("home.local", 1);
        let mut random = StdRng::seed_from_u64(1);
        let sound = [own.answer(ADDRESS).unwrap(), own.question().unwrap()];
        let mut ignored = 0;
        for round in 0..20_000 {
            let mut bytes = sound[round % 2].clone();
            for _ in 0..random.random_range(1..4) {
                let at = random.random_range(0..bytes.len());
                bytes[at] = if random.random() { 0xc0 } else { random.random() };
            }
            bytes.truncate(random.random_range(0..2 * bytes.len()));
            ignored += usize::from(own.read(&bytes).is_none());
        }
        assert!((10_000..20_000).contains(&ignored), "{ignored}");
        // A name with a compression pointer loop.
        let endless = [&[0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 4][..], b"home", &[0xc0, 12]].concat();
        assert_eq!(own.read(&endless), None);
    }

    #[test]
    fn one_packet_can_ask_for_several_names() {
        let subjects =
            ["home.local", "shop-home.local", "bell-home.local"].map(|it| subject(it, 1));
        let mut query = Packet::new_query(0);
        query.questions.extend(subjects[1..].iter().map(|it| it.question_for(QTYPE::ANY)));
        let bytes =
            query.build_bytes_vec_with(WritingOptions::new().mdns(true).compression(true)).unwrap();
        assert_eq!(subjects.each_ref().map(|it| it.read(&bytes).is_some()), [false, true, true]);
    }
}
