//! `althing board`: shows this machine's board and injects faults into a simulated one.

use crate::prelude::*;
use althing_node::{
    api::drivers::{BOARD_FAULT, DEVICE_LIST, FaultInput},
    outputs::devices::{Device, Devices},
};

/// Show the board of a machine, and inject faults into a simulated board
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "\
Faults are unplugged, no-answer, stuck, bad-checksum and noise.

Examples:
  althing board
  althing board fault bme680 unplugged
  althing board mend bme680")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the devices of the board
    Show,
    /// Make a device of the simulated board fail
    Fault {
        /// Name of the device
        device: String,
        /// The fault
        fault: String,
    },
    /// Repair a device of the simulated board
    Mend {
        /// Name of the device
        device: String,
    },
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let (device, fault) = match args.command {
        None | Some(Command::Show) => {
            let devices = remote.answer(DEVICE_LIST, &Nothing {}).await?;
            return context.out.show(&devices, || shown(&devices));
        }
        Some(Command::Fault { device, fault }) => (device, Some(fault)),
        Some(Command::Mend { device }) => (device, None),
    };
    let input = FaultInput { device: device.clone(), fault: fault.clone() };
    let output = remote.answer(BOARD_FAULT, &input).await?;
    context.out.show(&output, || match fault {
        Some(fault) => format!("{device}: {fault}, until `althing board mend {device}`"),
        None => format!("{device}: works again"),
    })
}

fn shown(devices: &Devices) -> String {
    let row = |it: &Device| vec![it.name.clone(), it.bus.clone(), or_blank(it.fault.as_ref())];
    let none = match devices.board.as_deref() {
        Some("linux") => {
            "this board is real, and only its plugins know its devices; see `althing plugins`"
        }
        _ => {
            "no devices are known here; board.kind = \"simulated\" in the configuration adds simulated ones"
        }
    };
    table(&["DEVICE", "BUS", "FAULT"], devices.devices.iter().map(row), none)
}
