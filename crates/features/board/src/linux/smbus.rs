//! Maps an I²C exchange to the SMBus call that puts the same bytes on the wire.

use std::io;

use i2cdev::core::I2CDevice as _;
use i2cdev::linux::LinuxI2CDevice;
use rustix::io::Errno;

use super::i2c::Exchange;

pub(super) const BLOCK_BYTES_MAX: usize = 32;

/// Fails with `EOPNOTSUPP` if SMBus or the adapter has no such call.
pub(super) fn transfer(device: &mut LinuxI2CDevice, exchange: &mut Exchange) -> io::Result<()> {
    match (exchange.write.as_deref(), &mut exchange.read[..]) {
        (Some([]), []) => device.smbus_write_quick(false)?,
        (Some(&[byte]), []) => device.smbus_write_byte(byte)?,
        (Some(&[register, byte]), []) => device.smbus_write_byte_data(register, byte)?,
        (Some([register, block @ ..]), []) if block.len() <= BLOCK_BYTES_MAX => {
            device.smbus_write_i2c_block_data(*register, block)?;
        }
        (None, [byte]) => *byte = device.smbus_read_byte()?,
        (Some(&[register]), [byte]) => *byte = device.smbus_read_byte_data(register)?,
        (Some(&[register]), block) if block.len() <= BLOCK_BYTES_MAX => {
            let read = device.smbus_read_i2c_block_data(register, block.len() as u8)?;
            if read.len() != block.len() {
                return Err(Errno::PROTO.into());
            }
            block.copy_from_slice(&read);
        }
        _ => return Err(Errno::OPNOTSUPP.into()),
    }
    Ok(())
}
