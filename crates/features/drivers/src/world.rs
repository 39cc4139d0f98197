//! Implements the `wit/driver` interfaces on a board.

use crate::{
    instance_host::{Answer, InstanceHost},
    permit::Access,
};
use althing_board::{self as board, Machine, Memory};
use althing_plugins::{Level, State};

wasmtime::component::bindgen!({
    path: "../../../wit/driver",
    world: "python-plugin",
});

pub(crate) use althing::driver::types::{Fault, Measured, Quality, Reading};
use althing::driver::{
    buzzer, fan, gpio, i2c, leds, log, sensors, spi, system,
    types::{self, Colour},
    uart,
};

pub(crate) type HostState = State<InstanceHost>;

pub(crate) fn fault(fault: board::Fault) -> Fault {
    match fault {
        board::Fault::NoAnswer => Fault::NoAnswer,
        board::Fault::Stuck => Fault::Stuck,
        board::Fault::Absent(text) => Fault::Absent(text),
        board::Fault::Invalid(text) => Fault::Invalid(text),
        board::Fault::Broken(text) => Fault::Broken(text),
    }
}

fn colour(colour: Colour) -> board::Colour {
    board::Colour { red: colour.red, green: colour.green, blue: colour.blue }
}

impl types::Host for HostState {}

impl i2c::Host for HostState {
    fn run(&mut self, address: u8, steps: Vec<i2c::Step>) -> Answer<Vec<u8>> {
        let step = |step| match step {
            i2c::Step::Write(bytes) => board::Step::Write(bytes),
            i2c::Step::Read(len) => board::Step::Read(len as usize),
            i2c::Step::Delay(us) => board::Step::Delay(us),
        };
        let steps: Vec<_> = steps.into_iter().map(step).collect();
        let instance_host = InstanceHost::of(self, "i2c")?;
        let address = instance_host.address(address)?;
        instance_host.measures(&Access::I2c(address))?.i2c(address, &steps).map_err(fault)
    }
}

impl spi::Host for HostState {
    fn transfer(&mut self, data: Vec<u8>) -> Answer<Vec<u8>> {
        InstanceHost::of(self, "spi")?.measures(&Access::Spi)?.spi(&data).map_err(fault)
    }
}

impl uart::Host for HostState {
    fn read(&mut self, max_len: u32) -> Answer<Vec<u8>> {
        let board = InstanceHost::of(self, "uart")?.measures(&Access::Uart)?;
        board.uart_read(max_len as usize).map_err(fault)
    }

    fn write(&mut self, data: Vec<u8>) -> Answer<u32> {
        let board = InstanceHost::of(self, "uart")?.may(&Access::Uart)?;
        Ok(u32::try_from(board.uart_write(&data).map_err(fault)?).unwrap_or(u32::MAX))
    }

    fn set_baud(&mut self, rate: u32) -> Answer<()> {
        InstanceHost::of(self, "uart")?.may(&Access::Uart)?.uart_baud(rate).map_err(fault)
    }
}

impl gpio::Host for HostState {
    fn read(&mut self, pin: u8) -> Answer<bool> {
        let (instance_host, pin) = InstanceHost::at_pin(self, pin)?;
        instance_host.measures(&Access::Gpio(pin))?.gpio_read(pin).map_err(fault)
    }

    fn write(&mut self, pin: u8, high: bool) -> Answer<()> {
        let (instance_host, pin) = InstanceHost::at_pin(self, pin)?;
        instance_host.may(&Access::Gpio(pin))?.gpio_write(pin, high).map_err(fault)
    }

    fn edges(&mut self, pin: u8, low_us: u32, window_us: u32) -> Answer<Vec<gpio::Edge>> {
        let (instance_host, pin) = InstanceHost::at_pin(self, pin)?;
        let edges = instance_host.measures(&Access::Gpio(pin))?.gpio_edges(pin, low_us, window_us);
        let edge = |edge: board::Edge| gpio::Edge { high: edge.high, at_us: edge.at_us };
        edges.map(|edges| edges.into_iter().map(edge).collect()).map_err(fault)
    }

    fn dht22(&mut self, pin: u8) -> Answer<Option<gpio::Climate>> {
        let (instance_host, pin) = InstanceHost::at_pin(self, pin)?;
        let climate = instance_host.measures(&Access::Gpio(pin))?.dht22(pin).map_err(fault)?;
        let Some(board::Climate { celsius, humidity_percent }) = climate else { return Ok(None) };
        Ok(Some(gpio::Climate { celsius, humidity_percent }))
    }

    fn pwm(&mut self, pin: u8, frequency_hz: u32, duty: f64) -> Answer<()> {
        let (instance_host, pin) = InstanceHost::at_pin(self, pin)?;
        instance_host.may(&Access::Gpio(pin))?.gpio_pwm(pin, frequency_hz, duty).map_err(fault)
    }
}

impl leds::Host for HostState {
    fn set(&mut self, index: u8, shown: Colour) -> Answer<()> {
        InstanceHost::of(self, "leds")?.light(index.into(), colour(shown))
    }

    fn all(&mut self, shown: Colour) -> Answer<()> {
        InstanceHost::of(self, "leds")?.light_all(colour(shown))
    }

    fn two(&mut self, first: Colour, second: Colour) -> Answer<()> {
        let instance_host = InstanceHost::of(self, "leds")?;
        instance_host.light(0, colour(first))?;
        instance_host.light(1, colour(second))
    }

    fn clear(&mut self) -> Answer<()> {
        InstanceHost::of(self, "leds")?.light_all(board::Colour::default())
    }
}

impl system::Host for HostState {
    fn cpu_temperature(&mut self) -> Answer<f64> {
        let board = InstanceHost::of(self, "system")?.may(&Access::System)?;
        let temperature = board.cpu_temperature().map_err(fault);
        self.data.is_simulated |= self.data.version.board.is_cpu_simulated();
        temperature
    }

    fn load(&mut self) -> Answer<f64> {
        InstanceHost::of(self, "system")?.may(&Access::System)?;
        Machine::here().load().map_err(fault)
    }

    fn memory(&mut self) -> Answer<system::MemoryUse> {
        InstanceHost::of(self, "system")?.may(&Access::System)?;
        let Memory { total_bytes, available_bytes } = Machine::here().memory().map_err(fault)?;
        Ok(system::MemoryUse { total_bytes, available_bytes })
    }

    fn uptime(&mut self) -> Answer<u64> {
        InstanceHost::of(self, "system")?.may(&Access::System)?;
        Machine::here().uptime().map_err(fault)
    }
}

impl buzzer::Host for HostState {
    fn beep(&mut self, frequency_hz: u32, duration_ms: u32) -> Answer<()> {
        let board = InstanceHost::of(self, "buzzer")?.may(&Access::Buzzer)?;
        board.beep(frequency_hz, duration_ms).map_err(fault)
    }
}

impl fan::Host for HostState {
    fn set(&mut self, speed: f64) -> Answer<()> {
        let instance_host = InstanceHost::of(self, "fan")?;
        instance_host.may(&Access::Fan)?;
        instance_host.version.reach.shared.wish_fan(speed).map_err(fault)
    }
}

impl sensors::Host for HostState {
    fn latest(&mut self) -> Vec<Measured> {
        // This interface cannot return an error. The owner still sees the denial.
        let may =
            InstanceHost::of(self, "sensors").and_then(|it| it.may(&Access::Sensors).map(drop));
        let shared = &self.data.version.reach.shared;
        may.map(|()| shared.latest.all(&shared.options.node)).unwrap_or_default()
    }
}

impl log::Host for HostState {
    fn log(&mut self, level: log::Level, message: String) {
        let level = match level {
            log::Level::Debug => Level::Debug,
            log::Level::Info => Level::Info,
            log::Level::Warn => Level::Warn,
            log::Level::Error => Level::Error,
        };
        self.lines.add(level, &message);
    }
}

#[cfg(test)]
mod tests;
