//! The I²C bus: steps become transactions with repeated starts.
//!
//! Adapters have limits: a Raspberry Pi 4 can only read at the end of a transaction, and a PC only supports SMBus. They
//! reject unsupported transactions before touching the bus, so falling back to a simpler form is safe.

use std::io;
use std::path::Path;
use std::thread;
use std::time::Duration;

use i2cdev::core::{I2CMessage as _, I2CTransfer as _};
use i2cdev::linux::{LinuxI2CBus, LinuxI2CDevice, LinuxI2CMessage};
use rustix::io::Errno;

use super::port::{Port, SLACK, with_open};
use super::remedy::{I2C, is};
use super::smbus;
use crate::{Fault, Step};

/// Kernel limits on messages per transaction and bytes per message.
const MESSAGES_MAX: usize = 42;
const MESSAGE_BYTES_MAX: usize = 8192;
/// Transfer time per byte at 10 kHz, the slowest clock in use.
const BYTE: Duration = Duration::from_millis(1);

/// A write, a read, or a write followed by a read. The pair shares a transaction, since the write selects the register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Exchange {
    pub(super) write: Option<Vec<u8>>,
    /// The read buffer, sized to the requested length. Empty for no read.
    pub(super) read: Vec<u8>,
}

/// Device access through raw I²C transactions or SMBus calls.
trait Adapter {
    fn transaction(&mut self, exchanges: &mut [Exchange]) -> io::Result<()>;
    fn smbus(&mut self, exchange: &mut Exchange) -> io::Result<()>;
}

/// An open I²C bus.
pub(super) struct Bus {
    /// Used for transfers, since `LinuxI2CDevice` would merge two writes without a repeated start.
    plain: LinuxI2CBus,
    device: LinuxI2CDevice,
    address: u16,
}

pub(super) fn run(port: &Port<Option<Bus>>, address: u8, steps: &[Step]) -> Result<Vec<u8>, Fault> {
    let mut within = SLACK;
    for step in steps {
        within += match step {
            Step::Write(data) => time_of(data.len())?,
            Step::Read(len) => time_of(*len)?,
            Step::Delay(us) => Duration::from_micros((*us).into()),
        };
    }
    let steps = steps.to_vec();
    port.run(within, move |path, slot| {
        let open = || Bus::open(path, address.into()).map_err(|e| unreached(path, address, &e));
        with_open(slot, open, |bus| {
            bus.select(address.into()).map_err(|error| unreached(path, address, &error))?;
            converse(bus, &steps).map_err(|error| failed(path, &error))
        })
    })
}

/// How long a message and its address may take.
fn time_of(len: usize) -> Result<Duration, Fault> {
    if len > MESSAGE_BYTES_MAX {
        let reason = format!("{len} bytes in one step: Linux allows at most {MESSAGE_BYTES_MAX}");
        return Err(Fault::Invalid(reason));
    }
    Ok(BYTE * (len as u32 + 1))
}

fn converse(adapter: &mut impl Adapter, steps: &[Step]) -> io::Result<Vec<u8>> {
    let mut received = Vec::new();
    for part in steps.split_inclusive(|step| matches!(step, Step::Delay(_))) {
        let mut exchanges = exchanges(part);
        let mut rest = &mut exchanges[..];
        while !rest.is_empty() {
            let (transaction, later) = rest.split_at_mut(fitting(rest));
            transfer(adapter, transaction)?;
            rest = later;
        }
        received.extend(exchanges.into_iter().flat_map(|exchange| exchange.read));
        if let Some(Step::Delay(us)) = part.last() {
            thread::sleep(Duration::from_micros((*us).into()));
        }
    }
    Ok(received)
}

fn exchanges(steps: &[Step]) -> Vec<Exchange> {
    let mut all: Vec<Exchange> = Vec::new();
    for step in steps {
        match (step, all.last_mut()) {
            // After a zero-length read, a device may hold the data line.
            (Step::Read(0) | Step::Delay(_), _) => {}
            (Step::Write(data), _) => {
                all.push(Exchange { write: Some(data.clone()), read: vec![] })
            }
            (Step::Read(len), Some(last)) if last.read.is_empty() => last.read = vec![0; *len],
            (Step::Read(len), _) => all.push(Exchange { write: None, read: vec![0; *len] }),
        }
    }
    all
}

/// How many of the first `exchanges` fit into one transaction.
fn fitting(exchanges: &[Exchange]) -> usize {
    let sums = exchanges.iter().scan(0, |sum, exchange| {
        *sum += usize::from(exchange.write.is_some()) + usize::from(!exchange.read.is_empty());
        Some(*sum)
    });
    sums.take_while(|messages| *messages <= MESSAGES_MAX).count()
}

fn transfer(adapter: &mut impl Adapter, exchanges: &mut [Exchange]) -> io::Result<()> {
    match adapter.transaction(exchanges) {
        Err(error) if is(&error, Errno::OPNOTSUPP) => match exchanges {
            [exchange] => adapter.smbus(exchange),
            _ => exchanges.chunks_mut(1).try_for_each(|one| transfer(adapter, one)),
        },
        done => done,
    }
}

impl Bus {
    fn open(path: &Path, address: u16) -> io::Result<Bus> {
        let plain = LinuxI2CBus::new(path)?;
        let device = LinuxI2CDevice::new(path, address)?;
        Ok(Bus { plain, device, address })
    }

    /// Selects the device address. Unlike a raw transaction, this fails if a kernel driver owns it.
    fn select(&mut self, address: u16) -> io::Result<()> {
        self.address = address;
        Ok(self.device.set_slave_address(address)?)
    }
}

impl Adapter for Bus {
    fn transaction(&mut self, exchanges: &mut [Exchange]) -> io::Result<()> {
        let messages = exchanges.iter_mut().flat_map(|Exchange { write, read }| {
            let read = (!read.is_empty()).then(|| LinuxI2CMessage::read(read));
            write.as_deref().map(LinuxI2CMessage::write).into_iter().chain(read)
        });
        let mut messages: Vec<_> = messages.map(|one| one.with_address(self.address)).collect();
        // Some adapters report a missing acknowledgement by stopping early.
        let done = self.plain.transfer(&mut messages)?;
        if done as usize == messages.len() { Ok(()) } else { Err(Errno::REMOTEIO.into()) }
    }

    fn smbus(&mut self, exchange: &mut Exchange) -> io::Result<()> {
        smbus::transfer(&mut self.device, exchange)
    }
}

fn unreached(path: &Path, address: u8, error: &io::Error) -> Fault {
    if !is(error, Errno::BUSY) {
        return I2C.fault(path, error);
    }
    Fault::Broken(format!(
        "{}: a kernel driver is using the address {address:#04x}; remove its overlay or module",
        path.display()
    ))
}

/// Maps an I/O error to a fault. Adapters use different error codes for the same failure.
fn failed(path: &Path, error: &io::Error) -> Fault {
    match Errno::from_io_error(error) {
        Some(Errno::NXIO | Errno::REMOTEIO | Errno::NODEV) => Fault::NoAnswer,
        Some(Errno::TIMEDOUT | Errno::AGAIN | Errno::BUSY) => Fault::Stuck,
        Some(Errno::OPNOTSUPP) => Fault::Invalid(format!(
            "{}: the adapter cannot do this transfer; with SMBus, a step names one register, and \
             writes or reads at most {} bytes",
            path.display(),
            smbus::BLOCK_BYTES_MAX
        )),
        _ => I2C.fault(path, error),
    }
}

#[cfg(test)]
mod tests;
