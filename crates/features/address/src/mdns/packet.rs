//! Encodes and parses mDNS queries and responses for one name.

use althing_protocol::RealmId;
use simple_dns::rdata::{NSEC, RData, TXT};
use simple_dns::{
    CLASS, Name, OPCODE, Packet, PacketFlag, QTYPE, Question, ResourceRecord, SimpleDnsError, TYPE,
};
use std::{io, net::Ipv4Addr};

/// Record TTL. With the usual 120 s, resolvers would cache a dead machine's address for that long.
const TTL_S: u32 = 5;
/// The TXT record key that distinguishes a member's answer from another host's.
const MARK: &str = "althing-realm";

/// The realm's name.
pub(super) struct Subject {
    name: String,
    /// The first digits of the realm's id.
    realm: String,
}

/// A query for the name, saved so that a unicast response can echo it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Asked {
    id: u16,
    kind: QTYPE,
}

#[derive(Debug, PartialEq)]
pub(super) enum Heard {
    Question(Asked),
    /// A host has answered for the name. `address` is `None` for an IPv6 address.
    Answer {
        mark: Mark,
        address: Option<Ipv4Addr>,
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

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Parses a packet. Returns `None` if it is malformed or concerns other names.
    pub(super) fn read(&self, bytes: &[u8]) -> Option<Heard> {
        // Most packets are about printers and speakers, and are not worth parsing.
        let word = self.name.split('.').next()?.as_bytes();
        bytes.windows(word.len()).find(|window| window.eq_ignore_ascii_case(word))?;
        let packet = Packet::parse(bytes).ok().filter(|it| it.opcode() == OPCODE::StandardQuery)?;
        if !packet.has_flags(PacketFlag::RESPONSE) {
            let question = packet.questions.iter().find(|question| self.is(&question.qname))?;
            return Some(Heard::Question(Asked { id: packet.id(), kind: question.qtype }));
        }
        let mut has_address = false;
        let mut address = None;
        let mut mark = Mark::Missing;
        let records = packet.answers.iter().chain(&packet.additional_records);
        // A TTL of 0 marks a goodbye record.
        for record in records.filter(|record| record.ttl > 0 && self.is(&record.name)) {
            match &record.rdata {
                RData::A(a) => (has_address, address) = (true, Some(a.address.into())),
                RData::AAAA(_) => has_address = true,
                RData::TXT(text) => {
                    if let Some((_, realm)) =
                        text.iter_raw().find(|(key, _)| *key == MARK.as_bytes())
                    {
                        let is_ours = realm == Some(self.realm.as_bytes());
                        mark = if is_ours { Mark::Ours } else { Mark::OtherRealm };
                    }
                }
                _ => {}
            }
        }
        has_address.then_some(Heard::Answer { mark, address })
    }

    fn is(&self, name: &Name<'_>) -> bool {
        let labels = Vec::from_iter(name.as_bytes());
        let own: Vec<_> = self.name.split('.').collect();
        labels.len() == own.len()
            && labels.iter().zip(own).all(|(label, own)| label.eq_ignore_ascii_case(own.as_bytes()))
    }

    pub(super) fn question(&self) -> io::Result<Vec<u8>> {
        let mut packet = Packet::new_query(0);
        packet.questions.push(self.question_for(TYPE::A.into()));
        packet.build_bytes_vec().map_err(unwritable)
    }

    /// The multicast answer. It replaces any cached address, which may be another member's.
    pub(super) fn answer(&self, address: Ipv4Addr) -> io::Result<Vec<u8>> {
        let text =
            TXT::new().with_attribute(MARK, Some(self.realm.as_bytes())).map_err(unwritable)?;
        // Without this list, a resolver waits several seconds for an IPv6 address.
        let kinds = NSEC::from_types(Name::new_unchecked(&self.name), &[TYPE::A, TYPE::TXT]);
        let record = |data| self.record(data).with_cache_flush(true);
        let mut packet = reply(0);
        packet.answers.push(record(RData::A(address.into())));
        packet.additional_records.extend([RData::TXT(text), RData::NSEC(kinds)].map(record));
        packet.build_bytes_vec().map_err(unwritable)
    }

    /// Builds a conventional DNS response for a legacy unicast resolver, such as Android's.
    pub(super) fn direct_answer(&self, address: Ipv4Addr, asked: Asked) -> io::Result<Vec<u8>> {
        let mut packet = reply(asked.id);
        packet.questions.push(self.question_for(asked.kind));
        if matches!(asked.kind, QTYPE::TYPE(TYPE::A) | QTYPE::ANY) {
            packet.answers.push(self.record(RData::A(address.into())));
        }
        packet.build_bytes_vec().map_err(unwritable)
    }

    fn question_for(&self, kind: QTYPE) -> Question<'_> {
        Question::new(Name::new_unchecked(&self.name), kind, CLASS::IN.into(), false)
    }

    fn record<'a>(&'a self, data: RData<'a>) -> ResourceRecord<'a> {
        ResourceRecord::new(Name::new_unchecked(&self.name), CLASS::IN, TTL_S, data)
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

    const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 7);

    fn subject(name: &str, realm: u8) -> Subject {
        Subject::new(name, &RealmId([realm; 32]))
    }

    #[test]
    fn distinguishes_members_from_other_realms_and_names() {
        let own = subject("home.local", 1);
        let heard = |from: Subject| own.read(&from.answer(ADDRESS).unwrap());
        let answer = |mark| Some(Heard::Answer { mark, address: Some(ADDRESS) });
        assert_eq!(heard(subject("HOME.local", 1)), answer(Mark::Ours));
        assert_eq!(heard(subject("home.local", 2)), answer(Mark::OtherRealm));
        assert_eq!(heard(subject("homeassistant.local", 2)), None);
        assert_eq!(own.read(&subject("home.home.local", 1).question().unwrap()), None);
    }

    #[test]
    fn unicast_response_echoes_the_query_and_matches_its_type() {
        let own = subject("home.local", 1);
        for (kind, count) in [(TYPE::A, 1), (TYPE::AAAA, 0)] {
            let bytes = own.direct_answer(ADDRESS, Asked { id: 77, kind: kind.into() }).unwrap();
            let packet = Packet::parse(&bytes).unwrap();
            assert_eq!((packet.id(), packet.questions.len(), packet.answers.len()), (77, 1, count));
            assert!(packet.answers.iter().all(|record| !record.cache_flush));
        }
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
}
