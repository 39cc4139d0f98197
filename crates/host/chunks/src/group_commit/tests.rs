use super::*;
use althing_protocol::{Hash, Kind};
use futures::future::join_all;
use std::fs;

/// Runs enough concurrent puts to occupy the writers and overflow a group. Checks that each file exists when its put
/// returns.
async fn put_many(disk: &Arc<Disk>) -> Vec<Result<()>> {
    let put = |number: u8| async move {
        let part = Part::copy(Hash::of(&[number]));
        disk.put_grouped(vec![(part, vec![number].into())]).await?;
        assert_eq!(disk.get(part), Ok(Some(vec![number])));
        Ok(())
    };
    join_all((0..3 * GROUP_PARTS_MAX as u8 + 1).map(put)).await
}

#[tokio::test]
async fn a_disk_error_fails_the_whole_group_but_not_later_groups() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Arc::new(Disk::new(dir.path().into(), 0));
    let scratch = dir.path().join("scratch");
    fs::write(&scratch, b"").unwrap();
    for refused in put_many(&disk).await {
        assert_eq!(refused.unwrap_err().kind, Kind::Unavailable);
    }
    fs::remove_file(&scratch).unwrap();
    put_many(&disk).await.into_iter().for_each(Result::unwrap);
    assert_eq!(fs::read_dir(scratch).unwrap().count(), 0);
}
