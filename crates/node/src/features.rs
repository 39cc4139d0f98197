//! Registers a node's features and collects their initial grants for a new realm.

use crate::config::{Config, operations::Live};
use crate::house::DutyRecorder;
use crate::plugins::Plugins;
use crate::sign_in::SignIns;
use crate::titles::TitleStore;
use crate::workers::Workers;
use crate::{job_types, spokes};
use althing_address::{Address, Discovery, Listener, PeerPort};
use althing_ai::Ai;
use althing_alarms::Alarms;
use althing_apps::{Apps, Site};
use althing_backup::{Backups, schedule::Schedule};
use althing_capsules::{Capsules, Supplier};
use althing_context::Features;
use althing_downloads::Downloads;
use althing_drivers::Drivers;
use althing_extensions::Extensions;
use althing_installer::{Catalog, Installer};
use althing_mail::Mail;
use althing_mqtt::Mqtt;
use althing_outbound::Outbound;
use althing_protocol::{PublicKey, Result, SecretKey, v1};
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
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) supplier: Arc<Supplier>,
    pub(crate) address: Arc<Address>,
    pub(crate) downloads: Arc<Downloads>,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) sign_ins: Arc<SignIns>,
    pub(crate) webdav: althing_webdav::Service,
    pub(crate) extensions: Arc<Extensions>,
    pub(crate) apps: Arc<Apps>,
    pub(crate) workers: Arc<Workers>,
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

impl NodeFeatures {
    /// Creates the features for `config`. They are stopped in reverse order.
    pub(crate) async fn new(
        config: &Config,
        realm: &Arc<Realm>,
        secret: SecretKey,
        supplier: Arc<Supplier>,
        listener: Option<Listener>,
        site: Site,
        catalog: Option<Catalog>,
    ) -> Result<Self> {
        let Config { dir, settings, .. } = config;
        let mut all = Features::new(realm, secret.clone());
        let capsules = all.try_add(|node| Capsules::start(node, settings.for_capsules(dir)?))?;
        supplier.attach(&capsules);
        let address = all.add(|node| Address::new(node, &capsules, listener, dir));
        // Refresh now, so that the first client gets the same certificate as before the restart.
        if let Err(error) = address.refresh().await {
            tracing::warn!(%error, "the address of the realm is not known yet");
        }
        all.add(|node| PeerPort::new(node, settings.node.address.0.is_some()));
        if settings.http.announce {
            all.add(Discovery::new);
        }
        let outbound = all.add(|node| Outbound::new(node, &capsules));
        let tree = Tree::new(&capsules);
        all.add(|node| althing_vdfs::Entries::new(node, &tree));
        let downloads = Downloads::new(&capsules);
        all.offer(&downloads, althing_downloads::operations);
        all.add(|_| Arc::new(althing_s3::S3(Arc::clone(&capsules))));
        let passwords = all.add(|node| Passwords::new(node, &capsules, &address, site.local));
        let sign_ins = all.add(|node| SignIns::new(node, &capsules));
        let webdav = althing_webdav::Service::new(&capsules, &tree);
        all.offer(&capsules, |capsules| vec![job_types::operation(capsules)]);
        let workers = all.add(|node| Arc::new(Workers(node)));
        let ai = all.try_add(|node| Ai::new(node, &capsules, &outbound, &tree, &settings.ai))?;
        all.add(|node| althing_media::Media::new(node, &tree, ai.runner()));
        all.offer(realm, althing_readings::operations);
        all.add(|node| {
            Arc::new(TitleStore { node, automation_grant: althing_automations::edit_grant })
        });
        let drivers = Plugins::add(&mut all, dir, settings, realm, &secret).await?;
        let spokes = all.try_add(|node| spokes::start(node, dir, settings, drivers.as_ref()))?;
        let mqtt = all.add(|node| Mqtt::new(node, &outbound));
        all.add(|node| Mail::new(node, &capsules, &outbound));
        let alarms = all.add(|node| Alarms::new(node, &outbound, &mqtt));
        all.add(|node| althing_automations::Automations::new(node, &capsules, &alarms, &mqtt));
        let installer = catalog.map(|catalog| all.add(|_| Installer::new(catalog)));
        // Extensions call the operations of all other features.
        let extensions = all.add(|node| {
            let lease_ttl = settings.timings.extension_lease();
            Extensions::new(node, &capsules, dir.join("extensions"), lease_ttl)
        });
        let apps = all.add(|node| Apps::new(node, &capsules, &address, &extensions, site));
        let schedule = all.try_add(|node| {
            let reserve_bytes = settings.data.disk_low_water_bytes.saturating_mul(2);
            let webhook = &settings.backup.heartbeat;
            let backups =
                Backups::new(node, &capsules, &outbound, dir.clone(), reserve_bytes, webhook);
            Ok(Schedule::new(backups, settings.backup.schedule()?))
        })?;
        let live =
            Arc::new(Live { realm: Arc::clone(realm), schedule, config: config.clone().into() });
        all.offer(&live, Live::operations);
        let features = all.clone();
        all.add(|node| Arc::new(DutyRecorder { node, capsules: Arc::clone(&capsules), features }));
        let own_pages = dir.join("pages");
        Ok(Self {
            all,
            capsules,
            supplier,
            address,
            downloads,
            passwords,
            sign_ins,
            webdav,
            extensions,
            apps,
            workers,
            drivers,
            spokes,
            installer,
            live,
            own_pages,
        })
    }
}

/// Returns a new realm's initial grants. They are created before any feature exists, and their order determines their
/// ids.
pub(crate) fn founding_grants(
    owners: &[PublicKey],
    recovery: Option<&PublicKey>,
) -> Vec<v1::Grant> {
    let mut grants = althing_readings::grants();
    grants.extend(althing_context::access::grants(owners));
    grants.extend(althing_spokes::grants());
    grants.extend(althing_context::lease::grants());
    grants.extend(althing_alarms::grants());
    grants.extend(recovery.into_iter().flat_map(althing_backup::recovery::founding_grants));
    grants
}
