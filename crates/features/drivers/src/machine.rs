//! A computer without a board: plugins reach what it says of itself, and nothing else.

use althing_board::{Board, Colour, Edge, Fault, Step};

/// The computer itself.
#[derive(Debug, Default)]
pub struct Machine;

fn absent<T>(what: &str) -> Result<T, Fault> {
    Err(Fault::Absent(format!("this machine has no {what}: board.kind is \"machine\"")))
}

impl Board for Machine {
    fn i2c(&self, _: u8, _: &[Step]) -> Result<Vec<u8>, Fault> {
        absent("I²C bus")
    }

    fn spi(&self, _: &[u8]) -> Result<Vec<u8>, Fault> {
        absent("SPI bus")
    }

    fn uart_read(&self, _: usize) -> Result<Vec<u8>, Fault> {
        absent("serial line")
    }

    fn uart_write(&self, _: &[u8]) -> Result<usize, Fault> {
        absent("serial line")
    }

    fn uart_baud(&self, _: u32) -> Result<(), Fault> {
        absent("serial line")
    }

    fn gpio_read(&self, _: u8) -> Result<bool, Fault> {
        absent("pins")
    }

    fn gpio_write(&self, _: u8, _: bool) -> Result<(), Fault> {
        absent("pins")
    }

    fn gpio_edges(&self, _: u8, _: u32, _: u32) -> Result<Vec<Edge>, Fault> {
        absent("pins")
    }

    fn gpio_pwm(&self, _: u8, _: u32, _: f64) -> Result<(), Fault> {
        absent("pins")
    }

    fn led_count(&self) -> usize {
        0
    }

    fn show_leds(&self, _: &[Colour]) -> Result<(), Fault> {
        Ok(())
    }

    fn beep(&self, _: u32, _: u32) -> Result<(), Fault> {
        absent("buzzer")
    }

    fn fan(&self, _: f64) -> Result<(), Fault> {
        absent("fan")
    }
}
