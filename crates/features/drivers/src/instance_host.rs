//! Mediates an instance's access to the board: its world, settings, permissions and call count.

use crate::{
    lights::Colours,
    limits::BOARD_CALLS_MAX,
    loader::Version,
    permit::Access,
    world::{Fault, fault},
};
use althing_board::{Board, Colour};
use althing_plugins::State;
use std::sync::Arc;

/// The optional interfaces of each world. Each single-device world has its own set.
pub(crate) const WORLDS: &[(&str, &[&str])] = &[
    ("dht22-plugin", &["gpio", "leds"]),
    ("pi-monitor-plugin", &["system", "leds", "fan"]),
    ("bme680-plugin", &["i2c", "leds", "buzzer"]),
    ("oled-plugin", &["i2c"]),
    ("dashboard-plugin", &[]),
    ("page-plugin", &[]),
    ("driver-plugin", BOARD),
    ("display-plugin", BOARD),
];
const BOARD: &[&str] =
    &["i2c", "spi", "uart", "gpio", "leds", "system", "buzzer", "fan", "sensors"];

pub(crate) type Answer<T> = Result<T, Fault>;

/// The host's state for an instance: what it can access, and the effects of its current call.
pub(crate) struct InstanceHost {
    pub(crate) version: Arc<Version>,
    /// The instance's entry in [`WORLDS`].
    world: (&'static str, &'static [&'static str]),
    /// The first pin that the plugin used, which the `pin` setting remaps.
    replaced_pin: Option<u8>,
    pub(crate) lights: Colours,
    /// Whether any value came from simulated hardware.
    pub(crate) is_simulated: bool,
    /// Board calls made during the current plugin call.
    pub(crate) calls: usize,
}

impl InstanceHost {
    /// Creates host state that allows every interface, since a component can only call what it imports.
    pub(crate) fn new(version: Arc<Version>) -> Self {
        let world = ("driver-plugin", BOARD);
        let lights = Colours::new();
        Self { version, world, replaced_pin: None, lights, is_simulated: false, calls: 0 }
    }

    /// Restricts the instance to the imports of the world `name`.
    ///
    /// # Errors
    /// When there is no such world.
    pub(crate) fn limit_to(&mut self, name: &str) -> Result<(), String> {
        self.world = *WORLDS.iter().find(|(world, _)| *world == name).ok_or_else(|| {
            let all: Vec<_> = WORLDS.iter().map(|(name, _)| *name).collect();
            format!("world {name:?}: does not exist; expected one of {}", all.join(", "))
        })?;
        Ok(())
    }

    /// Called at the start of each call to `interface`. Too many calls stop the instance.
    pub(crate) fn of<'a>(state: &'a mut State<Self>, interface: &str) -> Answer<&'a mut Self> {
        let instance_host = &mut state.data;
        instance_host.calls += 1;
        if instance_host.calls > BOARD_CALLS_MAX {
            // The plugin could catch the error and continue, so interrupt it at the next epoch.
            state.stop.tell();
            instance_host.version.program.linked().engine().increment_epoch();
        }
        // A stopped instance must not touch the board, which its replacement may be using.
        if state.stop.is_told() {
            return Err(Fault::Broken("the plugin is being stopped".into()));
        }
        let (world, interfaces) = instance_host.world;
        if !interfaces.contains(&interface) {
            return Err(Fault::Denied(format!("the world {world} has no {interface}")));
        }
        Ok(instance_host)
    }

    /// Returns the board if the plugin has permission for `access`.
    pub(crate) fn may(&self, access: &Access) -> Answer<&dyn Board> {
        self.version.reach.check(access).map_err(Fault::Denied)?;
        Ok(&*self.version.board)
    }

    /// Like [`Self::may`], but also records whether the measurement is simulated.
    pub(crate) fn measures(&mut self, access: &Access) -> Answer<&dyn Board> {
        self.is_simulated |= self.version.board.is_simulated();
        self.may(access)
    }

    /// Maps the plugin's requested I²C address to the configured one.
    pub(crate) fn address(&self, asked: u8) -> Answer<u8> {
        // Reject invalid addresses first, since no permission could allow them.
        althing_board::check::i2c(asked, &[]).map_err(fault)?;
        Ok(self.version.plan.settings.address.map_or(asked, |address| address.0))
    }

    /// Called at the start of each `gpio` call. Maps the pin that the plugin `asked` for to the real pin.
    pub(crate) fn at_pin(state: &mut State<Self>, asked: u8) -> Answer<(&mut Self, u8)> {
        let instance_host = Self::of(state, "gpio")?;
        let Some(pin) = instance_host.version.plan.settings.pin else {
            return Ok((instance_host, asked));
        };
        match *instance_host.replaced_pin.get_or_insert(asked) {
            first if first == asked => Ok((instance_host, pin)),
            // Never remap two pins to one line, which could drive an input as an output.
            first => Err(Fault::Invalid(format!(
                "the plugin uses the pins {first} and {asked}, but the setting `pin` replaces one pin; \
                 remove the setting"
            ))),
        }
    }

    pub(crate) fn light(&mut self, at: usize, colour: Colour) -> Answer<()> {
        self.version.reach.shared.lights.check(at).map_err(fault)?;
        self.may(&Access::Led(at))?;
        self.lights.insert(at, colour);
        Ok(())
    }

    /// Sets each LED for which the plugin has the permission.
    pub(crate) fn light_all(&mut self, colour: Colour) -> Answer<()> {
        let count = self.may(&Access::Leds)?.led_count();
        let own = (0..count).filter(|at| self.version.reach.allows(&Access::Led(*at)));
        self.lights.extend(own.map(|at| (at, colour)));
        Ok(())
    }
}
