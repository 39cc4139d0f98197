//! The unfinished uploads of one node. Only the token that started an upload can access it.

use crate::{
    limits::{
        COMPLETION_AGE_MAX, COMPLETIONS_MAX, PARTS_MAX, TOKEN_UPLOADS_MAX, UPLOAD_IDLE_MAX,
        UPLOADS_MAX,
    },
    payload::Digests,
    place::Place,
    put::Plan,
    refusal::{Answer, Refusal},
};
use althing_capsules::{Content, moves::CopiedFile};
use althing_protocol::PublicKey;
use parking_lot::Mutex;
use s3s::{S3ErrorCode as Code, dto};
use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::Arc,
    time::{Instant, SystemTime},
};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Name {
    pub(super) owner: PublicKey,
    pub(super) bucket: String,
    pub(super) key: String,
    pub(super) id: String,
}

/// An uploaded part. Its chunks are protected from garbage collection until it is dropped.
pub(crate) struct Part {
    pub(super) content: Content,
    pub(super) digests: Digests,
    pub(super) origin: Origin,
    pub(super) time: SystemTime,
    pub(super) encryption: Option<dto::ServerSideEncryption>,
}

/// Where the bytes of a part came from.
pub(super) enum Origin {
    Sent,
    Copied(CopiedFile),
}

impl Origin {
    pub(super) fn source(&self) -> Option<&CopiedFile> {
        match self {
            Self::Sent => None,
            Self::Copied(file) => Some(file),
        }
    }
}

/// The MD5 of a completion request and its token, used to recognise retries.
pub(super) type RequestHash = [u8; 16];

pub(super) struct Upload<P> {
    pub(super) plan: Plan,
    pub(super) parts: BTreeMap<i32, P>,
    /// Makes a retried completion request wait for the one in progress.
    pub(super) completing: Arc<tokio::sync::Mutex<()>>,
    begun: SystemTime,
    touched: Instant,
}

pub(crate) struct Uploads<P = Arc<Part>> {
    open: Mutex<HashMap<Name, Upload<P>>>,
    /// Recently completed uploads, oldest first.
    completed: Mutex<VecDeque<Completion>>,
}

/// A finished upload, remembered in case its client repeats the request.
struct Completion {
    request: RequestHash,
    time: Instant,
    answer: dto::PutObjectOutput,
}

impl<P> Default for Uploads<P> {
    fn default() -> Self {
        Self { open: Mutex::default(), completed: Mutex::default() }
    }
}

impl<P> Uploads<P> {
    pub(super) fn begin(&self, name: Name, plan: Plan) -> Answer<()> {
        let mut all = self.open.lock();
        if all.len() >= UPLOADS_MAX {
            return Err(full("uploads", UPLOADS_MAX));
        }
        if all.keys().filter(|other| other.owner == name.owner).count() >= TOKEN_UPLOADS_MAX {
            return Err(full("uploads of this token", TOKEN_UPLOADS_MAX));
        }
        let upload = Upload {
            plan,
            parts: BTreeMap::new(),
            completing: Arc::default(),
            begun: SystemTime::now(),
            touched: Instant::now(),
        };
        all.insert(name, upload);
        Ok(())
    }

    pub(super) fn read<T>(&self, name: &Name, read: impl FnOnce(&Upload<P>) -> T) -> Answer<T> {
        Ok(read(touch(&mut self.open.lock(), name)?))
    }

    /// Adds a part, replacing any earlier one with the same number.
    pub(super) fn add(&self, name: &Name, number: i32, part: P) -> Answer<()> {
        let mut all = self.open.lock();
        let count: usize = all.values().map(|upload| upload.parts.len()).sum();
        let parts = &mut touch(&mut all, name)?.parts;
        if count >= PARTS_MAX && !parts.contains_key(&number) {
            return Err(full("parts", PARTS_MAX));
        }
        parts.insert(number, part);
        Ok(())
    }

    pub(super) fn forget(&self, name: &Name) {
        self.open.lock().remove(name);
    }

    /// Finishes an upload, and caches the response for retries of `request`.
    pub(super) fn complete(&self, name: &Name, request: RequestHash, answer: dto::PutObjectOutput) {
        let mut completed = self.completed.lock();
        if completed.len() == COMPLETIONS_MAX {
            completed.pop_front();
        }
        completed.push_back(Completion { request, time: Instant::now(), answer });
        self.forget(name);
    }

    pub(super) fn answer(&self, request: RequestHash) -> Option<dto::PutObjectOutput> {
        let completed = self.completed.lock();
        completed.iter().find(|it| it.request == request).map(|it| it.answer.clone())
    }

    /// Aborts all uploads under `prefix` started before `time`, for any token and including the raw bucket.
    pub(crate) fn abort_begun_before(&self, bucket: &str, prefix: &str, time: SystemTime) {
        let prefix = Place::new(bucket, prefix).path;
        self.open.lock().retain(|name, it| {
            it.begun >= time || !Place::new(&name.bucket, &name.key).path.starts_with(&prefix)
        });
    }

    /// The start time of each upload of `owner` into `bucket`.
    pub(super) fn list(&self, owner: &PublicKey, bucket: &str) -> BTreeMap<Name, SystemTime> {
        let all = self.open.lock();
        let own = all.iter().filter(|(name, _)| name.owner == *owner && name.bucket == bucket);
        own.map(|(name, upload)| (name.clone(), upload.begun)).collect()
    }

    pub(crate) fn expire(&self, now: Instant) {
        self.open.lock().retain(|_, upload| now.duration_since(upload.touched) < UPLOAD_IDLE_MAX);
        self.completed.lock().retain(|it| now.duration_since(it.time) < COMPLETION_AGE_MAX);
    }
}

fn touch<'a, P>(all: &'a mut HashMap<Name, Upload<P>>, name: &Name) -> Answer<&'a mut Upload<P>> {
    let upload = all.get_mut(name).ok_or_else(|| {
        Refusal::new(Code::NoSuchUpload, "upload: has ended, was started on another node, or was lost when this node restarted; start it again")
    })?;
    upload.touched = Instant::now();
    Ok(upload)
}

fn full(what: &str, limit: usize) -> Refusal {
    let message =
        format!("{what}: this node has reached the limit of {limit}; complete or abort an upload");
    Refusal::new(Code::SlowDown, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(owner: usize, id: usize) -> Name {
        Name {
            owner: PublicKey([owner as u8; 32]),
            bucket: "b".into(),
            key: "k".into(),
            id: id.to_string(),
        }
    }

    #[test]
    fn uploads_are_bounded_and_expire() {
        let uploads = Uploads::<()>::default();
        let room = |owner| {
            (0..).take_while(|id| uploads.begin(name(owner, *id), Plan::default()).is_ok()).count()
        };
        assert_eq!(room(0), TOKEN_UPLOADS_MAX);
        assert_eq!((1..9).map(room).sum::<usize>(), UPLOADS_MAX - TOKEN_UPLOADS_MAX);
        uploads.expire(Instant::now());
        assert_eq!(room(9), 0);
        uploads.expire(Instant::now() + UPLOAD_IDLE_MAX);
        assert_eq!(room(9), TOKEN_UPLOADS_MAX);
    }

    #[test]
    fn cached_completion_responses_are_bounded_and_expire() {
        let uploads = Uploads::<()>::default();
        let name = name(0, 0);
        let request = |number: usize| (number as u128).to_le_bytes();
        uploads.begin(name.clone(), Plan::default()).unwrap();
        for number in 0..=COMPLETIONS_MAX {
            uploads.complete(&name, request(number), dto::PutObjectOutput::default());
        }
        assert_eq!(uploads.read(&name, |_| ()).unwrap_err().code, Code::NoSuchUpload);
        uploads.expire(Instant::now());
        assert!(uploads.answer(request(0)).is_none() && uploads.answer(request(1)).is_some());
        uploads.expire(Instant::now() + COMPLETION_AGE_MAX);
        assert!(uploads.answer(request(COMPLETIONS_MAX)).is_none());
    }

    #[test]
    fn only_old_uploads_below_the_prefix_are_aborted() {
        let uploads = Uploads::<()>::default();
        let name = name(0, 0);
        uploads.begin(name.clone(), Plan::default()).unwrap();
        let early = SystemTime::UNIX_EPOCH;
        let late = SystemTime::now() + UPLOAD_IDLE_MAX;
        for (bucket, prefix, time) in [("b", "", early), ("b", "kk", late), ("bb", "", late)] {
            uploads.abort_begun_before(bucket, prefix, time);
            uploads.read(&name, |_| ()).unwrap();
        }
        uploads.abort_begun_before("b", "k", late);
        assert!(uploads.read(&name, |_| ()).is_err());
    }

    #[test]
    fn part_can_be_replaced_at_the_part_limit() {
        let uploads = Uploads::default();
        let name = name(0, 0);
        uploads.begin(name.clone(), Plan::default()).unwrap();
        let taken = (1..).take_while(|number| uploads.add(&name, *number, ()).is_ok()).count();
        assert_eq!(taken, PARTS_MAX);
        uploads.add(&name, 1, ()).unwrap();
    }
}
