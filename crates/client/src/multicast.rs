//! Resolves `.local` names over mDNS, since many servers and containers have no resolver for them.

use simple_dns::{CLASS, MdnsName, Name, Packet, ParsingOptions, Question, TYPE, rdata::RData};
use std::{net::Ipv4Addr, time::Duration};
use tokio::{net::UdpSocket, time::timeout};

const GROUP: (Ipv4Addr, u16) = (Ipv4Addr::new(224, 0, 0, 251), 5353);
/// Response timeout. Members respond in turn, and the first ones may be down.
const ANSWER_WAIT: Duration = Duration::from_millis(1_500);

/// Returns the first address received for `host`. Any machine on the network can respond, so it is untrusted.
pub(crate) async fn resolve(host: &str) -> Option<Ipv4Addr> {
    let name = MdnsName::new(host).ok().filter(MdnsName::is_link_local)?;
    let name: &Name<'_> = name.as_ref();
    let mut query = Packet::new_query(rand::random());
    query.questions.push(Question::new(name.clone(), TYPE::A.into(), CLASS::IN.into(), false));
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await.ok()?;
    socket.send_to(&query.build_bytes_vec().ok()?, GROUP).await.ok()?;
    let answer = async {
        let mut bytes = [0; 1_500];
        loop {
            let count = socket.recv(&mut bytes).await.ok()?;
            let options = ParsingOptions::new().mdns(true).with_derived_budget(count);
            let reply = Packet::parse_with(&bytes[..count], options);
            let reply = reply.ok().filter(|it| it.id() == query.id());
            for record in reply.iter().flat_map(|reply| &reply.answers) {
                if let (true, RData::A(found)) = (record.name == *name, &record.rdata) {
                    return Some(found.address.into());
                }
            }
        }
    };
    timeout(ANSWER_WAIT, answer).await.ok()?
}
