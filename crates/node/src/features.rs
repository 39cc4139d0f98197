//! Registers a node's features.

use crate::callers::Callers;
use crate::closed::Closed;
use crate::config::{Config, operations::Live};
use crate::founding::FoundingGrants;
use crate::house::{DutyRecorder, LogReaders, TaskWatch};
use crate::later::LaterWork;
use crate::people::People;
use crate::plugins::Plugins;
use crate::replaced::Replaced;
use crate::rights::RightsManager;
use crate::succession::Succession;
use crate::titles::TitleStore;
use crate::tokens::Tokens;
use crate::upgrade::Upgrade;
use crate::workers::Workers;
use crate::{LOCAL, data_dir, job_types, spokes};
use althing_address::{Address, Discovery, Listener, PeerPort};
use althing_ai::Ai;
use althing_alarms::Alarms;
use althing_apps::{Apps, Site};
use althing_backup::{Backups, schedule::Schedule};
use althing_capsules::{Capsules, Supplier};
use althing_context::{ClosedBy, Closure, Features};
use althing_downloads::Downloads;
use althing_drivers::Drivers;
use althing_extensions::Extensions;
use althing_installer::{Catalog, Installer};
use althing_mail::Mail;
use althing_mqtt::Mqtt;
use althing_outbound::Outbound;
use althing_protocol::{Result, SecretKey};
use althing_realm::Realm;
use althing_spokes::Spokes;
use althing_vdfs::Tree;
use althing_webdav::Passwords;
use std::path::PathBuf;
use std::sync::Arc;

/// All features, plus direct handles to those used by the node's routes and checks.
#[derive(Clone)]
pub(crate) struct NodeFeatures {
    pub(crate) all: Features,
    pub(crate) closure: Closure,
    pub(crate) succession: Arc<Succession>,
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) supplier: Arc<Supplier>,
    pub(crate) address: Arc<Address>,
    pub(crate) downloads: Arc<Downloads>,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) people: Arc<People>,
    pub(crate) webdav: althing_webdav::Service,
    pub(crate) extensions: Arc<Extensions>,
    pub(crate) apps: Arc<Apps>,
    pub(crate) workers: Arc<Workers>,
    pub(crate) ai: Arc<Ai>,
    /// The plugins of this machine, if it has a board.
    pub(crate) drivers: Option<Arc<Drivers>>,
    pub(crate) spokes: Arc<Spokes>,
    /// Present if the binary ships packages.
    pub(crate) installer: Option<Arc<Installer>>,
    /// The active settings, including the backup schedule.
    pub(crate) live: Arc<Live>,
    /// `DATA/pages`: custom pages added by this machine's owner.
    pub(crate) own_pages: PathBuf,
}

/// What the features need besides the settings and the realm.
pub(crate) struct Parts {
    pub(crate) secret: SecretKey,
    pub(crate) supplier: Arc<Supplier>,
    pub(crate) callers: Arc<Callers>,
    pub(crate) closure: Closure,
    pub(crate) listener: Option<Listener>,
    pub(crate) site: Site,
    pub(crate) catalog: Option<Catalog>,
}

impl NodeFeatures {
    /// Creates the features for `config`. They are stopped in reverse order.
    pub(crate) async fn new(config: &Config, realm: &Arc<Realm>, parts: Parts) -> Result<Self> {
        let Parts { secret, supplier, callers, closure, listener, site, catalog } = parts;
        let Config { dir, settings, .. } = config;
        let mut all = Features::new(realm, secret.clone());
        all.try_add(|node| Upgrade::new(node, dir))?;
        all.add(|node| Arc::new(FoundingGrants(node)));
        all.add(|node| Arc::new(LogReaders(node)));
        all.add(|node| Arc::new(LaterWork(node)));
        let capsules = all.try_add(|node| Capsules::start(node, settings.for_capsules(dir)?))?;
        supplier.attach(&capsules);
        let tree = Tree::new(&capsules);
        all.add(|node| althing_vdfs::Entries::new(node, &tree));
        // A drill may run beside the real node, on the same board.
        let drivers = match closure.closed_by() {
            Some(ClosedBy::Drill) => Plugins::add_idle(&mut all, dir, settings, realm),
            _ => Plugins::add(&mut all, dir, settings, realm, &secret).await?,
        };
        all.add(|node| Replaced::new(node, &capsules, config));
        let tokens = all.add(|node| {
            Arc::new(Tokens {
                node,
                callers: Arc::clone(&callers),
                capsules: Arc::clone(&capsules),
            })
        });

        // The features above touch only this machine.
        all.obey(closure.clone());
        all.add(|node| Arc::new(Closed { node, callers, folder: data_dir::realm(dir) }));
        let address = all.add(|node| Address::new(node, &capsules.keyring, listener, dir));
        // Refresh now, so that the first client gets the same certificate as before the restart.
        if let Err(error) = address.refresh().await {
            tracing::warn!(%error, "the address of the realm is not known yet");
        }
        all.add(|node| PeerPort::new(node, settings.node.address.0.is_some()));
        if settings.http.announce {
            all.add(Discovery::new);
        }
        let outbound = all.add(|node| Outbound::new(node, &capsules));
        let downloads = Downloads::new(&capsules);
        all.offer(&downloads, althing_downloads::operations);
        all.add(|_| Arc::new(althing_s3::S3(Arc::clone(&capsules))));
        let passwords = all.add(|node| Passwords::new(node, &capsules, &address, site.local));
        let webdav = althing_webdav::Service::new(&capsules, &tree);
        all.offer(&capsules, |capsules| vec![job_types::operation(capsules)]);
        let workers = all.add(|node| Arc::new(Workers(node)));
        let ai = all.try_add(|node| Ai::new(node, &capsules, &outbound, &tree, &settings.ai))?;
        all.add(|node| althing_media::Media::new(node, &tree, ai.runner()));
        all.offer(realm, althing_readings::operations);
        all.add(|node| {
            Arc::new(TitleStore {
                node,
                capsules: Arc::clone(&capsules),
                automation_grant: althing_automations::edit_grant,
            })
        });
        let spokes = all.try_add(|node| spokes::start(node, dir, settings, drivers.as_ref()))?;
        let mqtt = all.add(|node| Mqtt::new(node, &outbound));
        all.add(|node| Mail::new(node, &capsules, &outbound));
        let alarms = all.add(|node| Alarms::new(node, &outbound, &mqtt));
        all.add(|node| {
            althing_automations::Automations::new(node, &capsules.keyring, &alarms, &mqtt)
        });
        let installer = catalog.map(|catalog| all.add(|_| Installer::new(catalog)));
        // Extensions call the operations of all other features.
        let extensions = all.add(|node| {
            let lease_ttl = settings.timings.extension_lease();
            Extensions::new(node, &capsules, dir.join("extensions"), lease_ttl)
        });
        let apps = all.add(|node| Apps::new(node, &capsules.keyring, &address, &extensions, site));
        let schedule = all.try_add(|node| {
            let reserve_bytes = settings.data.disk_low_water_bytes.saturating_mul(2);
            let webhook = &settings.backup.heartbeat;
            let backups =
                Backups::new(node, &capsules, &outbound, dir.clone(), reserve_bytes, webhook);
            Ok(Schedule::new(backups, settings.backup.section(realm.me()), LOCAL))
        })?;
        let live =
            Arc::new(Live { realm: Arc::clone(realm), schedule, config: config.clone().into() });
        all.offer(&live, Live::operations);
        let features = all.clone();
        all.add(|node| Arc::new(DutyRecorder { node, capsules: Arc::clone(&capsules), features }));
        let features = all.clone();
        let succession = all.try_add(|node| Succession::new(node, features, dir))?;
        let features = all.clone();
        let people = all.try_add(|node| People::new(node, &tokens, features, dir))?;
        let features = all.clone();
        all.add(|_| Arc::new(RightsManager { tokens, features }));
        let features = all.clone();
        all.add(|_| Arc::new(TaskWatch(features)));
        let own_pages = dir.join("pages");
        Ok(Self {
            all,
            closure,
            succession,
            capsules,
            supplier,
            address,
            downloads,
            passwords,
            people,
            webdav,
            extensions,
            apps,
            workers,
            ai,
            drivers,
            spokes,
            installer,
            live,
            own_pages,
        })
    }
}
