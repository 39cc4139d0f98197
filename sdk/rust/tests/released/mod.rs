//! Public SDK names from past releases. Removing one makes this file fail to compile.

/// `althing_sdk`
pub mod sdk {
    pub use althing_sdk::{
        Actor, Contract, Error, Kind, Migrate, MigrateState, Reply, Result, actor, bail, contract,
        data, driver, ensure, extension, methods, placement, reply, schemars, serde, serde_json,
        task, transform,
    };
}
/// `althing_sdk::actor`
pub mod actor {
    pub use althing_sdk::actor::{
        Actor, Change, Event, Instance, MigrateState, NewValue, migrate_text, send,
    };
}
/// `althing_sdk::capsules`
pub mod capsules {
    pub use althing_sdk::capsules::{
        HANDLES_MAX, Info, PIECE_BYTES_MAX, Reader, Writer, create, hold, open, release, stat,
    };
}
/// `althing_sdk::context`
pub mod context {
    pub use althing_sdk::context::{Caller, author, caller, index, program, seed, timestamp_us};
}
/// `althing_sdk::crypto`
pub mod crypto {
    pub use althing_sdk::crypto::{blake3, sha256, verify};
}
/// `althing_sdk::db`
pub mod db {
    pub use althing_sdk::db::{
        Deleted, Scan, decode, delete, delete_prefix, get, get_json, put, put_json, scan,
    };
}
/// `althing_sdk::events`
pub mod events {
    pub use althing_sdk::events::{emit, emit_json};
}
/// `althing_sdk::extension`
#[cfg(feature = "extension")]
pub mod extension {
    pub use althing_sdk::extension::{
        Change, ChangeKind, Client, Config, CreateEntryInput, Entry, EntryPage, Error, Event,
        Extension, Host, Kind, Limits, MailSource, OcrOptions, OcrOutput, Operation, Optional,
        Progress, Published, Result, TakesBytes, Uuid, extract_pdf, serde_json,
    };
}
/// `althing_sdk::extension::ops`
#[cfg(feature = "extension")]
pub mod extension_ops {
    pub use althing_sdk::extension::ops::{
        Append, CancelJob, Changed, Classified, ClassifyText, Concluded, CreateEntry, Credential,
        CredentialKind, CredentialSecret, CredentialState, Credentials, DeleteCredential,
        DeleteEntry, DispatchJob, Embedded, Embedding, Entry, EntryEmbedding, EntryPage,
        EventLogged, EventPage, FetchMail, FetchedMail, GenerateEmbedding, GetCredential, GetEntry,
        HttpAction, HttpAnswer, HttpQuery, IndexEntries, Indexed, Job, JobProgress, JobState,
        JobStatus, JobWait, KvCas, KvDelete, KvDeleted, KvExpected, KvGet, KvItem, KvList, KvPage,
        KvPut, KvWritten, ListCredentials, ListEntries, ListSidecars, MailAttachment, MailHeader,
        MailPiece, MailServer, Mailbox, MoveEntry, OauthClient, Ocr, OcrAttachment, OcrBox,
        OcrLine, OcrOutput, OcrPage, OcrPages, OcrSource, OnConflict, ParseMail, ParsedMail, Piece,
        Publish, Published, PutCapsule, ReadCapsule, ReadSidecar, RetryJob, Search, SearchSimilar,
        SetEmbeddings, ShowJob, Sidecar, Sidecars, Similar, SimilarEntry, StoreCredential,
        Subscribe, UnreadEntry, UpdateMetadata, Upload, Uploaded, WebhookFormat, WriteSidecar,
    };
}
/// `althing_sdk::extension::testing`
#[cfg(feature = "extension")]
pub mod extension_testing {
    pub use althing_sdk::extension::testing::{MockHost, OWNER, error};
}
/// `althing_sdk::log`
pub mod log {
    pub use althing_sdk::log::{Level, log};
}
/// `althing_sdk::placement`
pub mod placement {
    pub use althing_sdk::placement::{
        Capsule, Compression, Decision, Encryption, Facts, Labels, Node, Scheme,
    };
}
/// `althing_sdk::plugin`
pub mod plugin {
    pub use althing_sdk::plugin::{
        Colour, Driver, Fault, Measured, Quality, Reading, buzzer, fan, gpio, i2c, leds, sensors,
        spi, system, uart,
    };
}
/// `althing_sdk::plugin::buzzer`
pub mod plugin_buzzer {
    pub use althing_sdk::plugin::buzzer::beep;
}
/// `althing_sdk::plugin::fan`
pub mod plugin_fan {
    pub use althing_sdk::plugin::fan::set;
}
/// `althing_sdk::plugin::gpio`
pub mod plugin_gpio {
    pub use althing_sdk::plugin::gpio::{Climate, Edge, dht22, edges, pwm, read, write};
}
/// `althing_sdk::plugin::i2c`
pub mod plugin_i2c {
    pub use althing_sdk::plugin::i2c::{Step, run, write_read};
}
/// `althing_sdk::plugin::leds`
pub mod plugin_leds {
    pub use althing_sdk::plugin::leds::{all, set};
}
/// `althing_sdk::plugin::sensors`
pub mod plugin_sensors {
    pub use althing_sdk::plugin::sensors::latest;
}
/// `althing_sdk::plugin::spi`
pub mod plugin_spi {
    pub use althing_sdk::plugin::spi::transfer;
}
/// `althing_sdk::plugin::system`
pub mod plugin_system {
    pub use althing_sdk::plugin::system::{MemoryUse, cpu_temperature, load, memory, uptime};
}
/// `althing_sdk::plugin::testing`
pub mod plugin_testing {
    pub use althing_sdk::plugin::testing::{FakeBoard, Registers};
}
/// `althing_sdk::plugin::uart`
pub mod plugin_uart {
    pub use althing_sdk::plugin::uart::{read, set_baud, write};
}
/// `althing_sdk::programs`
pub mod programs {
    pub use althing_sdk::programs::{call, call_json, query, query_json};
}
/// `althing_sdk::task`
pub mod task {
    pub use althing_sdk::task::{Failure, Job, Result, Task};
}
/// `althing_sdk::task::testing`
pub mod task_testing {
    pub use althing_sdk::task::testing::{Done, MockJob};
}
/// `althing_sdk::testing`
pub mod testing {
    pub use althing_sdk::testing::{Capsules, Context, Db, Letter, Realm, Sent, Stage};
}
/// `althing_sdk::transform`
pub mod transform {
    pub use althing_sdk::transform::{Args, Transform};
}
/// `althing_sdk::transform::testing`
pub mod transform_testing {
    pub use althing_sdk::transform::testing::run;
}
