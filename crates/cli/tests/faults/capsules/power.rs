//! Simulates failed flushes followed by a power cut that discards all unflushed data.

use super::{HttpClients as _, noise};
use crate::preload;
use althing_harness::Machine;
use std::{collections::HashSet, fs, os::unix::fs::symlink, path::Path, sync::mpsc, thread};
use walkdir::os::unix::MetadataExt as _;

/// Records in `NOTES/flushed` what each flush under `capsules` makes durable: a file's size, or a folder's names. A
/// flush fails if its path matches the target of the symbolic link `NOTES/fail`.
const FLUSH_RECORDER: &str = r#"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static int flush(int fd, long call) {
    char link[64], path[4096] = {0}, failing[256] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0 || !strstr(path, "/capsules")) return syscall(call, fd);
    if (readlink(NOTES "/fail", failing, sizeof failing - 1) > 0 && !fnmatch(failing, path, 0)) {
        errno = EIO;
        return -1;
    }
    char *text;
    size_t length;
    FILE *note = open_memstream(&text, &length);
    DIR *folder = opendir(link);
    struct stat file;
    if (folder) {
        for (struct dirent *entry; (entry = readdir(folder));) fprintf(note, "%s/%s\n", path, entry->d_name);
        closedir(folder);
    } else if (!fstat(fd, &file)) {
        fprintf(note, "%lu %ld\n", (unsigned long)file.st_ino, (long)file.st_size);
    }
    fclose(note);
    /* A flush takes time, in which other threads go on. */
    usleep(3000);
    int notes = open(NOTES "/flushed", O_WRONLY | O_APPEND | O_CREAT, 0600);
    if (write(notes, text, length) < 0) abort();
    close(notes);
    free(text);
    return 0;
}
int fsync(int fd) { return flush(fd, SYS_fsync); }
int fdatasync(int fd) { return flush(fd, SYS_fdatasync); }
"#;

const WRITERS: u64 = 6;

/// Generates a test file. Most are small enough to share a flush, but every tenth is not.
fn file(number: u64) -> (String, Vec<u8>) {
    (
        format!("/files/{number}"),
        noise(number, if number.is_multiple_of(10) { 400_000 } else { 2_000 }),
    )
}

/// Simulates a power cut under `chunks`: removes unflushed directory entries and truncates unflushed files.
fn forget_unflushed(chunks: &Path, notes: &Path) {
    let notes = fs::read_to_string(notes.join("flushed")).unwrap();
    let flushed: HashSet<&str> = notes.lines().collect();
    let all: Vec<_> =
        walkdir::WalkDir::new(chunks).contents_first(true).into_iter().flatten().collect();
    for entry in all {
        let path = entry.path();
        let found = entry.metadata().unwrap();
        match (flushed.contains(path.to_str().unwrap()), found.is_dir()) {
            (false, true) => fs::remove_dir_all(path).unwrap(),
            (false, false) => fs::remove_file(path).unwrap(),
            (true, false) if !flushed.contains(&*format!("{} {}", found.ino(), found.len())) => {
                fs::write(path, "").unwrap();
            }
            (true, _) => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_files_survive_failed_flushes_and_a_power_cut() {
    let notes = tempfile::tempdir().unwrap();
    let mut machine = Machine::new(&[]);
    let library =
        preload::library(notes.path(), FLUSH_RECORDER, &format!("NOTES={:?}", notes.path()));
    machine.set_variable("LD_PRELOAD", &library);
    machine.start().await;
    let http = machine.http();
    let fail = notes.path().join("fail");
    let put = |number| {
        let (path, bytes) = file(number);
        http.put(&path, &bytes)
    };
    put(0).ok();
    for failing in ["*/scratch/*", "*/chunks/??"] {
        symlink(failing, &fail).unwrap();
        put(1).refused(503, "check this disk");
        fs::remove_file(&fail).unwrap();
    }
    put(1).ok();

    let (ended, ends) = mpsc::channel();
    let mut acknowledged = vec![0, 1];
    thread::scope(|scope| {
        for writer in 0..WRITERS {
            let ended = ended.clone();
            let put = &put;
            let numbers = (2..150).filter(move |number| number % WRITERS == writer);
            scope.spawn(move || {
                numbers
                    .for_each(|number| ended.send(put(number).success().map(|_| number)).unwrap());
            });
        }
        drop(ended);
        acknowledged.extend(ends.iter().take(40).map(Option::unwrap));
        // Make flushing new folders fail. A second put into such a folder must not assume that the first made it
        // durable.
        symlink("*/chunks", &fail).unwrap();
        acknowledged.extend(ends.iter().take(80).flatten());
        machine.kill();
        acknowledged.extend(ends.iter().flatten());
    });
    assert!((42..140).contains(&acknowledged.len()), "{acknowledged:?}");

    forget_unflushed(&machine.data().canonicalize().unwrap().join("capsules/chunks"), notes.path());
    fs::remove_file(&fail).unwrap();
    machine.start().await;
    for (path, bytes) in acknowledged.into_iter().map(file) {
        assert!(machine.http().get(&path).ok() == bytes, "{path}");
    }
}
