//! Conformance checks for every mocked operation. They run on both the mock and a node to keep the two consistent.

use althing_sdk::extension::{serde_json::json, *};

pub(crate) fn run(client: &Client) -> Result<()> {
    let id = entries(client)?;
    pages(client)?;
    large_bytes(client, id)?;
    keys(client)?;
    client.delete_entry(id)?;
    assert_eq!(client.get_entry(id).optional()?, None);
    assert_eq!(client.write_sidecar(id, "late", b"").optional()?, None);
    Ok(())
}

pub(crate) fn bytes(size: usize) -> Vec<u8> {
    (0..251).cycle().take(size).collect()
}

fn entries(client: &Client) -> Result<Uuid> {
    let letter = CreateEntryInput { name: "To Ada", path: "tour/a.txt", entry_type: "Letter" };
    let (first, second) = (client.create_entry(letter)?, client.create_entry(letter)?);
    assert_eq!(client.get_entry(second)?.path, "/tour/a-2.txt");
    assert_eq!(client.move_entry(first, "/tour/a-2.txt").unwrap_err().kind(), Kind::Conflict);
    client.update_metadata(first, "post", &json!({"city": "Oslo", "sent": false}))?;
    client.update_metadata(first, "post", &json!({"sent": null}))?;
    client.write_sidecar(first, "stamp", b"red")?;
    client.move_entry(first, "/tour/sent/a.txt")?;
    let moved = client.get_entry("/tour/sent/a.txt")?;
    assert_eq!((moved.id, &*moved.name, &*moved.entry_type), (first, "To Ada", "Letter"));
    assert_eq!(json!(moved.metadata), json!({"post": {"city": "Oslo"}}));
    assert_eq!(client.content(&moved)?, b"");
    assert_eq!(client.read_sidecar_of(first, "extension:tourist", "stamp")?, b"red");
    assert_eq!(client.read_sidecar_of(first, "extension:other", "stamp").optional()?, None);
    let stale = ops::WriteSidecar {
        entry: moved.path,
        name: "stamp".into(),
        if_revision: Some(moved.revision - 1),
        ..Default::default()
    };
    assert_eq!(client.send_with(stale, b"blue").unwrap_err().kind(), Kind::Conflict);
    Ok(first)
}

fn pages(client: &Client) -> Result<()> {
    let paths = |page: EntryPage| Vec::from_iter(page.entries.into_iter().map(|entry| entry.path));
    assert_eq!(paths(client.list_entries("/tour", None)?), ["/tour/a-2.txt", "/tour/sent/a.txt"]);
    let list = ops::ListEntries { path: "/tour".into(), limit: Some(1), ..Default::default() };
    let second = client.send(&ops::ListEntries { after: client.send(&list)?.next, ..list })?;
    assert_eq!(second, EntryPage { folders: vec!["/tour/sent/".into()], ..Default::default() });
    let search = ops::Search { path: "/tour".into(), text: "OSLO".into(), ..Default::default() };
    assert_eq!(paths(client.send(&search)?), ["/tour/sent/a.txt"]);
    Ok(())
}

fn large_bytes(client: &Client, id: Uuid) -> Result<()> {
    let data = bytes(3 * client.config().limits.payload_bytes_max as usize);
    client.write_sidecar(id, "scan", &data)?;
    for content in [&data[..], b""] {
        client.put_capsule("/tour/sent/a.txt", content)?;
        assert!(client.content(&client.get_entry(id)?)? == content);
    }
    assert!(client.read_sidecar(id, "scan")? == data);
    let sidecars = client.send(&ops::ListSidecars { entry: id.to_string() })?.sidecars;
    assert_eq!(Vec::from_iter(sidecars.iter().map(|sidecar| sidecar.size)), [data.len() as u64, 3]);
    let new = ops::CreateEntry { path: "tour/large".into(), ..Default::default() };
    assert!(client.read_capsule(&client.send_with(new, &data)?.path)? == data);
    Ok(())
}

fn keys(client: &Client) -> Result<()> {
    let (key, value_base64) = (Some("/tour/key".to_owned()), Some("/w==".into()));
    let put = client.send(&ops::KvPut { key: key.clone(), value_base64, ..Default::default() })?;
    let entry = client.get_entry("/tour/key")?;
    assert_eq!((&*entry.name, &*entry.entry_type, entry.revision), ("key", "value", put.modify));
    assert_eq!(client.content(&entry)?, [255]);
    assert_eq!(client.read_capsule("/tour/key").optional()?, None);
    let page = client.send(&ops::KvList { prefix: key.clone(), ..Default::default() })?;
    assert_eq!((page.items.len(), page.more), (1, false));
    assert!(client.send(&ops::KvDelete { key, ..Default::default() })?.existed);
    assert_eq!(client.content(&entry).optional()?, None);
    Ok(())
}
