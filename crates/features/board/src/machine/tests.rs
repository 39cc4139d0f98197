use super::*;

/// A temporary directory tree with these files.
fn machine(files: &[(&str, &str)]) -> (tempfile::TempDir, Machine) {
    let folder = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let root = folder.path().to_path_buf();
    (folder, Machine { root })
}

#[test]
fn cpu_temperature_uses_the_hottest_sensor() {
    let (_folder, machine) = machine(&[
        ("sys/class/thermal/thermal_zone0/type", "battery\n"),
        ("sys/class/thermal/thermal_zone0/temp", "91000\n"),
        ("sys/class/thermal/thermal_zone1/type", "cpu-thermal\n"),
        ("sys/class/thermal/thermal_zone1/temp", "48312\n"),
        ("sys/class/hwmon/hwmon0/name", "coretemp\n"),
        ("sys/class/hwmon/hwmon0/temp1_input", "51000\n"),
        ("sys/class/hwmon/hwmon0/temp1_max", "100000\n"),
        ("sys/class/hwmon/hwmon0/temp2_input", "\n"),
    ]);
    assert_eq!(machine.cpu_temperature(), Ok(51.0));
}

#[test]
fn load_memory_and_uptime_are_read() {
    let (_folder, machine) = machine(&[
        ("proc/loadavg", "0.52 0.40 0.31 2/345 6789\n"),
        (
            "proc/meminfo",
            "MemTotal:        3884376 kB\nMemFree:          200 kB\nMemAvailable:    1000000 kB\n",
        ),
        ("proc/uptime", "12345.67 40000.00\n"),
    ]);
    assert_eq!(machine.load(), Ok(0.52));
    assert_eq!(
        machine.memory(),
        Ok(Memory { total_bytes: 3_977_601_024, available_bytes: 1_024_000_000 })
    );
    assert_eq!(machine.uptime(), Ok(12_345));
}

#[test]
fn missing_information_is_reported_as_absent_with_a_reason() {
    let (_folder, machine) = machine(&[]);
    let Err(Fault::Absent(reason)) = machine.cpu_temperature() else {
        panic!("a temperature out of nothing")
    };
    assert!(reason.contains("no processor temperature sensor"), "{reason}");
    for fault in [machine.load().err(), machine.memory().err(), machine.uptime().err()] {
        let Some(Fault::Absent(reason)) = fault else { panic!("{fault:?}") };
        assert!(reason.contains("/proc/"), "{reason}");
    }
}

#[test]
fn errors_name_the_malformed_file() {
    let (_folder, machine) = machine(&[
        ("proc/loadavg", ""),
        ("proc/meminfo", "MemTotal: 5 kB\n"),
        ("proc/uptime", "NaN 1\n"),
    ]);
    for fault in [machine.load().err(), machine.memory().err(), machine.uptime().err()] {
        let Some(Fault::Broken(reason)) = fault else { panic!("{fault:?}") };
        assert!(reason.contains("/proc/"), "{reason}");
    }
}
