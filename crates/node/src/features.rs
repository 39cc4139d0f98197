//! The features above the realm: how they start and stop, and their operations.

use crate::config::Settings;
use crate::{job_types, plugins, spokes};
use althing_ai::Ai;
use althing_alarms::Alarms;
use althing_backup::{Backups, schedule::Schedule};
use althing_capsules::{Capsules, Supplier};
use althing_drivers::Drivers;
use althing_extensions::Extensions;
use althing_mail::Mail;
use althing_neighbours::Neighbours;
use althing_operations::{Operation, task::spawn_blocking};
use althing_protocol::{Error, Result, SecretKey};
use althing_realm::Realm;
use althing_spokes::Spokes;
use althing_vdfs::Tree;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The features of one node.
#[derive(Clone)]
pub(crate) struct Features {
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) supplier: Arc<Supplier>,
    pub(crate) extensions: Arc<Extensions>,
    /// The plugins of this machine, if it has a board.
    pub(crate) drivers: Option<Arc<Drivers>>,
    pub(crate) spokes: Arc<Spokes>,
    pub(crate) neighbours: Arc<Neighbours>,
    pub(crate) mail: Arc<Mail>,
    pub(crate) alarms: Arc<Alarms>,
    pub(crate) backups: Arc<Backups>,
    pub(crate) schedule: Arc<Schedule>,
    /// The section `[backup]`.
    usual_backup: crate::config::Backup,
    tree: Arc<Tree>,
    ai: Arc<Ai>,
    /// `DATA/pages`: the pages of this machine's owner.
    pub(crate) own_pages: PathBuf,
}

impl Features {
    /// Starts the features of the node in `dir`. Extensions start later, because they call operations.
    pub(crate) async fn start(
        dir: &Path,
        settings: &Settings,
        realm: &Arc<Realm>,
        secret: SecretKey,
        supplier: Arc<Supplier>,
    ) -> Result<Self> {
        let capsules = Capsules::start(realm, secret.clone(), settings.for_capsules(dir)?)?;
        supplier.attach(&capsules);
        let drivers = match realm.observes() {
            true => None,
            false => {
                // A client that asks now finds this node among the members as it is.
                realm.announced().await;
                plugins::start(dir, settings, realm, secret.clone()).await?
            }
        };
        let spokes = spokes::start(dir, settings, realm, secret.clone(), drivers.as_ref())?;
        let neighbours = Neighbours::start(realm, &capsules, secret.clone());
        let extensions = Extensions::new(neighbours.site(), dir.join("extensions"));
        let mail = Mail::start(neighbours.site());
        let tree = Tree::new(&capsules);
        let ai = Ai::start(neighbours.site(), &tree, &settings.ai)?;
        let alarms =
            Alarms::start(Arc::clone(realm), secret, Arc::<Neighbours>::clone(&neighbours));
        let reserve_bytes = settings.data.disk_low_water_bytes.saturating_mul(2);
        let backups =
            Backups::new(&neighbours, dir.to_owned(), reserve_bytes, &settings.backup.heartbeat);
        let schedule = Schedule::start(neighbours.site(), &backups, settings.backup.schedule()?);
        let own_pages = dir.join("pages");
        Ok(Self {
            schedule,
            backups,
            usual_backup: settings.backup.clone(),
            tree,
            ai,
            own_pages,
            capsules,
            supplier,
            extensions,
            drivers,
            spokes,
            neighbours,
            mail,
            alarms,
        })
    }

    pub(crate) fn operations(&self, realm: &Arc<Realm>) -> Vec<Operation> {
        let mut all = althing_readings::operations(realm);
        all.extend(althing_drivers::operations(self.drivers.as_ref()));
        all.extend(althing_spokes::operations(&self.spokes));
        all.extend(althing_neighbours::operations(&self.neighbours));
        all.extend(althing_mail::operations(&self.mail));
        all.extend(althing_alarms::operations(&self.alarms));
        all.extend(althing_capsules::operations::all(&self.capsules));
        all.extend(althing_s3::operations(&self.capsules));
        all.extend(althing_vdfs::operations(&self.tree));
        all.extend(althing_extensions::operations(&self.extensions));
        all.extend(althing_ai::operations(&self.ai));
        all.push(job_types::operation(&self.capsules));
        all.push(self.schedule.operation());
        let (to, s3) = (self.usual_backup.to.clone(), self.usual_backup.s3());
        all.push(althing_backup::operation(&self.backups, crate::LOCAL, to, s3));
        all
    }

    /// Stops each feature before the features that it uses.
    pub(crate) async fn stop(&self) -> Result<()> {
        self.schedule.stop().await;
        self.alarms.stop().await;
        self.spokes.stop().await;
        if let Some(drivers) = self.drivers.clone() {
            // It waits until the plugins have saved their state.
            let stopped = spawn_blocking(move || drivers.stop()).await;
            stopped.map_err(|error| Error::internal(format!("stopping the plugins: {error}")))?;
        }
        self.mail.stop().await;
        self.neighbours.stop().await;
        self.extensions.stop().await;
        self.capsules.stop().await;
        Ok(())
    }

    /// Tells the features to stop, and does not wait.
    pub(crate) fn abandon(&self) {
        drop(self.schedule.stop());
        drop(self.alarms.stop());
        drop(self.spokes.stop());
        drop(self.mail.stop());
        drop(self.neighbours.stop());
        drop(self.extensions.stop());
        drop(self.capsules.stop());
    }
}
