use super::*;
use crate::config::Overrides;

const MANUAL: &str = include_str!("../../../../../docs/guides/sensors/boards.md");

fn load(text: &str, environment: &[(&str, &str)]) -> Result<Board> {
    let environment = environment.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect();
    let overrides = Overrides { environment, ..Overrides::default() };
    let settings = overrides.apply(Path::new("host.toml"), text)?;
    settings.check()?;
    Ok(settings.board)
}

/// Concatenates all TOML code blocks in the manual.
fn example() -> String {
    MANUAL.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

#[test]
fn wiring_defaults_to_a_raspberry_pi() {
    let board = load("[board]\nkind = \"linux\"", &[]).unwrap();
    assert_eq!(board.wiring().unwrap(), Wiring::default());
    assert!(!board.open().unwrap().unwrap().0.is_simulated());
}

#[test]
fn manual_example_produces_valid_wiring() {
    let wiring = load(&example(), &[("ALTHING_BOARD_FAN", "27")]).unwrap().wiring().unwrap();
    assert_eq!(wiring.named["shed"], Buses { i2c: "/dev/i2c-3".into(), ..Buses::default() });
    assert_eq!(wiring.named["gps"].baud, 38_400);
    assert_eq!((wiring.buzzer, wiring.fan), (Some(18), Some(27)));
    assert_eq!(wiring.pwm[&19], Path::new("/sys/class/pwm/pwmchip0/pwm1"));
    assert_eq!(wiring.strip.map(|strip| (strip.chip, strip.count)), Some((LedChip::Ws2812, 11)));
}

#[test]
fn real_board_config_works_in_simulation() {
    let board = load(&example(), &[("ALTHING_BOARD_KIND", "simulated")]).unwrap();
    assert!(board.open().unwrap().unwrap().0.on_bus("shed").unwrap().is_simulated());
}

#[test]
fn error_identifies_the_invalid_key() {
    for (line, words) in [
        ("kind = \"pi\"", "`linux`"),
        ("ic2 = \"/dev/i2c-1\"", "ic2"),
        ("i2c = 1", "i2c = 1"),
        ("i2c = \"i2c-1\"", "board.i2c \"i2c-1\": is not an absolute path"),
        ("gpio = \"\"", "board.gpio"),
        ("spi_hz = 9999", "board.spi_hz 9999: use 10000 to"),
        ("spi_mode = 4", "board.spi_mode 4"),
        ("baud = 0", "board.baud 0"),
        ("buses.shed = {}", "board.buses.shed: is empty"),
        ("buses.shed = { spi_mode = 9 }", "board.buses.shed.spi_mode 9"),
        ("buses.shed = { path = \"/dev/i2c-3\" }", "`path`"),
        ("pwm.fan = \"/sys/pwm0\"", "board.pwm.fan: is not a pin number"),
        ("pwm.18 = \"/sys/class/pwm/pwmchip0\"", "board.pwm.18: is not a PWM channel"),
        ("pwm = { 18 = \"/a/pwm0\", 19 = \"/a/pwm0\" }", "board.pwm.19: repeats"),
        ("leds = \"neon\"", "`ws2812`"),
        ("leds = \"ws2812\"\nled_count = 257", "board.led_count 257: use 1 to 256"),
        ("fan = 256", "256 is not a pin"),
        ("buzzer = \"GPIO18\"", "buzzer = \"GPIO18\""),
        ("buzzer = 18\nfan = 18", "board.fan 18: board.buzzer"),
    ] {
        let message = load(&format!("[board]\n{line}"), &[]).unwrap_err().message;
        assert!(message.contains(words), "{line}: {message}");
    }
}
