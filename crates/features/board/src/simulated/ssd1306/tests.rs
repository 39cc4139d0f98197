use super::super::model::tests::at_ms;
use super::*;

/// The usual initialization sequence for these modules.
const START: [u8; 6] = [0x00, 0x8D, 0x14, 0xA1, 0xC8, 0xAF];

fn display(messages: &[&[u8]]) -> Ssd1306 {
    let mut display = Ssd1306::new();
    for message in messages {
        display.write(message, &at_ms(0));
    }
    display
}

/// Up to ten lit pixels.
fn dots(display: &Ssd1306) -> Vec<(usize, usize)> {
    let all = (0..ROWS).flat_map(|y| (0..COLUMNS).map(move |x| (x, y)));
    all.filter(|(x, y)| display.shines(*x, *y)).take(10).collect()
}

#[test]
fn data_fills_the_window_in_each_addressing_mode() {
    let window = [0x00, 0x21, 10, 11, 0x22, 1, 2];
    let data = [0x40, 0b1, 0b10, 0b100, 0b1000, 0b1];
    let rows = display(&[&START, &[0x00, 0x20, 0], &window, &data]);
    assert_eq!(dots(&rows), [(10, 8), (11, 9), (10, 18), (11, 19)]);
    let columns = display(&[&START, &[0x00, 0x20, 1], &window, &data]);
    assert_eq!(dots(&columns), [(10, 8), (11, 10), (10, 17), (11, 19)]);
    let page = display(&[&START, &[0x00, 0xB3, 0x0F, 0x17], &[0x40, 0b1, 0b1]]);
    assert_eq!(dots(&page), [(0, 24), (127, 24)]);
}

#[test]
fn the_picture_is_upside_down_unless_flipped() {
    let display = display(&[&[0x00, 0x8D, 0x14, 0xAF], &[0x40, 0b1]]);
    assert_eq!(dots(&display), [(127, 63)]);
}

#[test]
fn the_picture_can_be_shifted_vertically() {
    let moved = display(&[&START, &[0x40, 0b1], &[0x00, 0x40 | 60]]);
    assert_eq!(dots(&moved), [(0, 4)]);
}

#[test]
fn control_bytes_mix_commands_and_data() {
    // A command may be split into pieces, each with its own control byte.
    let mixed =
        display(&[&START, &[0x80, 0xB1], &[0x80, 0x81, 0x80], &[0x80, 0xFF, 0xC0, 1, 0x40, 2]]);
    assert_eq!(dots(&mixed), [(0, 8), (1, 9)]);
    assert_eq!(mixed.contrast, 0xFF);
}

#[test]
fn a_display_without_voltage_stays_dark() {
    let lit = &[0x00, 0xA5][..];
    assert_eq!(dots(&display(&[&[0x00, 0xAF], lit])), []);
    assert_eq!(dots(&display(&[&[0x00, 0x8D, 0x14], lit])), []);
    assert_eq!(dots(&display(&[&START, lit])).len(), 10);
    assert_eq!(dots(&display(&[&START, &[0x00, 0xA7]])).len(), 10);
    assert_eq!(Ssd1306::new().read(1, &at_ms(0)), [STATUS_OFF]);
}

#[test]
fn the_picture_is_a_png() {
    let shown = display(&[&START, &[0x00, 0x81, 0xFF], &[0x40, 0b1]]);
    let file = shown.screen().unwrap();
    let mut reader = png::Decoder::new(std::io::Cursor::new(file)).read_info().unwrap();
    let mut image = vec![0; reader.output_buffer_size().unwrap()];
    let info = reader.next_frame(&mut image).unwrap();
    assert_eq!((info.width, info.height, image.len()), (128, 64, 128 * 64));
    assert_eq!((image[0], image[1]), (0xFF, 0));
}

#[test]
fn arbitrary_bytes_cause_no_panic() {
    let mut display = Ssd1306::new();
    let mut byte = 1_u8;
    for len in 0..2000 {
        let message: Vec<u8> = (0..len % 40)
            .map(|_| {
                byte = byte.wrapping_mul(141).wrapping_add(53);
                byte ^ (len >> 3) as u8
            })
            .collect();
        display.write(&message, &at_ms(0));
        display.write(&[&[0x40], &message[..]].concat(), &at_ms(0));
    }
    assert!(display.screen().is_some());
}
