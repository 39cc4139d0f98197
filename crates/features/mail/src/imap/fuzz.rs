//! `cargo xtask fuzz imap`. The input is everything that a server sends during one session.

use super::{Listed, Session, open::offers, wire::Wire};
use althing_fuzz::{Target, Trickle, piece_bytes};
use althing_protocol::Result;
use std::{collections::BTreeMap, time::Duration};

const SECRET: &str = "sesame";
/// This timeout never fires, because the input is finite and never stalls.
const PATIENCE: Duration = Duration::from_secs(600);

const USUAL_SERVER: &str = "* OK ready\n\
    * CAPABILITY IMAP4rev1 IDLE AUTH=PLAIN\na1 OK\n\
    * 2 EXISTS\n* OK [UIDVALIDITY 7] .\n* OK [UIDNEXT 3] .\na2 OK [READ-WRITE] .\n\
    * 1 FETCH (UID 1 RFC822.SIZE 4 INTERNALDATE \" 4-Mar-2025 10:00:00 +0100\")\n\
    * 2 FETCH (UID 2 INTERNALDATE NIL)\na3 OK\n\
    * 1 FETCH (UID 1 BODY[] {4}\nmail FLAGS (\\Seen))\n* 2 FETCH (BODY[] \"x\" UID 2)\na4 OK\n\
    a5 OK\n\
    + idling\n* 3 EXISTS\na6 OK\n* BYE sesame\n";

/// A server that omits `UIDNEXT`, lists the newest message first, and rejects the download.
const ODD_SERVER: &str = "* OK [ALERT] hello\n\
    * XNEWS 1\na1 ok\n\
    * FLAGS (\\Seen)\n* LIST () \"/\" {1}\nx\n* OK [UIDVALIDITY 4294967295] .\na2 OK\n\
    * 2 FETCH (UID 9 ?)\na3 OK\n\
    * 2 FETCH (UID 9 BODYSTRUCTURE (\"TEXT\" \"PLAIN\" NIL NIL NIL \"7BIT\" 1 1))\na4 OK\n\
    * 1 FETCH (UID 1 MODSEQ (5))\na5 OK\n\
    * 1 FETCH (UID 1 BODY[] NIL)\na6 NO sesame; `no`\n\
    * 1 EXPUNGE\na7 OK sesame\n\
    * 3 EXISTS\n";

/// Data that the client received from the server.
#[derive(Debug, Default, PartialEq)]
struct Learnt {
    days: BTreeMap<u32, Option<String>>,
    messages: BTreeMap<u32, Option<Vec<u8>>>,
}

#[test]
fn fuzz_target() {
    let seeds = [USUAL_SERVER, ODD_SERVER].map(|seed| seed.replace('\n', "\r\n").into()).into();
    Target { check, seeds, input_bytes_max: 4 << 10, allocation_bytes_max: 1 << 20 }.run();
}

fn check(input: &[u8]) -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let run = |piece_bytes| {
        let mut learnt = Learnt::default();
        let ending = runtime.block_on(talk(Trickle::new(input, piece_bytes), &mut learnt));
        (learnt, ending)
    };
    let whole = run(usize::MAX);
    assert_eq!(whole, run(piece_bytes(input)));

    let (learnt, ending) = whole;
    assert!(learnt.messages.keys().all(|uid| learnt.days.contains_key(uid)));
    assert!(learnt.messages.values().flatten().map(Vec::len).sum::<usize>() <= input.len());
    for day in learnt.days.values().flatten() {
        assert_eq!(day.len(), "YYYY-MM-DD".len(), "{day}");
    }
    if let Err(error) = &ending {
        assert_safe_to_show(&error.message);
    }
    ending.is_ok()
}

fn assert_safe_to_show(text: &str) {
    assert!(!text.contains(SECRET) && !text.contains(char::is_control), "{text:?}");
}

async fn talk(server: Trickle, learnt: &mut Learnt) -> Result<()> {
    let mut wire = Wire::new(Box::new(tokio::io::join(server, tokio::io::sink())), PATIENCE);
    wire.secrets.push(SECRET.to_owned().into());
    wire.greeting().await?;
    let can_idle = offers(&mut wire).await?.contains(&"IDLE".into());
    let mut session = Session { wire, user: "ada".into(), can_idle, has_limit: false };

    let folder = session.select("INBOX", true).await?;
    for Listed { uid, day, .. } in session.list(1, folder.uid_last).await? {
        assert!((1..=folder.uid_last).contains(&uid));
        assert!(learnt.days.insert(uid, day).is_none(), "UID {uid} is listed twice");
    }
    let uids: Vec<_> = learnt.days.keys().copied().collect();
    session.download(&uids, &mut learnt.messages).await?;
    session.mark_read(&uids).await?;
    session.wait(PATIENCE).await?;
    session.close().await;
    Ok(())
}
