//! Tells an extension whether its demand takes effect.

use super::{Position, validity::Validity, words};
use crate::{Automations, wiring::House};
use althing_protocol::Result;
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The answer to a demand, which is now stored.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DeviceDemanded {
    /// A sentence on what overrules the demand, if anything does. Unless withdrawn, the demand may take effect later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overruled: Option<String>,
}

impl DeviceDemanded {
    pub(super) async fn read(
        automations: &Automations,
        switch: &str,
        extension: &str,
        wanted: Position,
    ) -> Result<Self> {
        let house = House::read(automations, Freshness::Linearizable).await?;
        let Some(device) = house.wiring.devices.get(switch) else { return Ok(Self::default()) };
        let now_ms = automations.node.log_time_ms();
        let own = house.wiring.extensions_of(switch).find(|it| it.extension == extension);
        let flaw = own.map(|it| it.validity).filter(|it| *it != Validity::Valid);
        let overruled = if device.is_safe(wanted) && flaw.is_some() {
            None
        } else if let Some(flaw) = flaw {
            Some(format!("The extension has no say, because {}.", words::of_validity(flaw)))
        } else if house.wiring.is_split && !device.is_safe(wanted) {
            Some("The extension has no say while the realm is split.".to_owned())
        } else {
            let demands = house.demands(automations, switch, now_ms);
            device.overruling(wanted, &demands, now_ms).as_ref().map(words::overruling)
        };
        Ok(Self { overruled })
    }
}
