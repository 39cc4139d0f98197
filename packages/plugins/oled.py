"""A display (SSD1306, 128 x 64 pixels) at the I2C address 0x3C: the readings, a plugin at a time."""

from collections.abc import Iterator
from itertools import groupby

from althing.plugin import Fault, Measured, i2c, log

WORLD = "oled-plugin"

ADDRESS = 0x3C
WIDTH = 128
#: Rows of eight pixels. A byte is a column in one of them, with its lowest bit on top.
ROWS = 8

#: The first byte of each message says what follows.
COMMANDS = b"\x00"
PIXELS = b"\x40"
#: For a module whose display has 64 lines, and no voltage but 3.3 V.
SETUP = bytes(
    [
        *(0xA8, 63),  # 64 lines
        *(0xD3, 0),  # no offset
        0x40,  # memory begins on top
        *(0x20, 0),  # bytes go from left to right
        0xA1,  # the first column is on the left
        0xC8,  # the first line is on top
        *(0xDA, 0x12),  # how the lines are wired
        *(0x81, 0x7F),  # contrast
        *(0xD5, 0x80),  # clock
        *(0xD9, 0xF1),  # precharge, for the pump
        *(0xDB, 0x40),  # level of dark pixels
        0xA4,  # show the memory
        0xA6,  # a set bit is bright
        *(0x8D, 0x14),  # pump the voltage up
    ]
)
SWITCH_ON = b"\xaf"

#: Fewer unchanged bytes than this between two changes are sent as well: another message is longer.
GAP_MAX = 8
#: Updates after which everything is sent again, for a display that lost its power in between.
REFRESH_UPDATES = 120

LINE_CHARS = 21
CHARS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_/%°:?+()Ω"
FONT = """
.###. ####. .###. ####. ##### ##### .###. #...# .###. ..### #...# #.... #...# #...# .###. ####.
#...# #...# #...# #...# #.... #.... #...# #...# ..#.. ...#. #..#. #.... ##.## ##..# #...# #...#
#...# #...# #.... #...# #.... #.... #.... #...# ..#.. ...#. #.#.. #.... #.#.# ##..# #...# #...#
##### ####. #.... #...# ####. ####. #.### ##### ..#.. ...#. ##... #.... #.#.# #.#.# #...# ####.
#...# #...# #.... #...# #.... #.... #...# #...# ..#.. ...#. #.#.. #.... #...# #..## #...# #....
#...# #...# #...# #...# #.... #.... #...# #...# ..#.. #..#. #..#. #.... #...# #..## #...# #....
#...# ####. .###. ####. ##### #.... .###. #...# .###. .##.. #...# ##### #...# #...# .###. #....

.###. ####. .#### ##### #...# #...# #...# #...# #...# ##### .###. ..#.. .###. ####. #..#. #####
#...# #...# #.... ..#.. #...# #...# #...# #...# #...# ....# #...# .##.. #...# ....# #..#. #....
#...# #...# #.... ..#.. #...# #...# #...# .#.#. .#.#. ...#. #..## ..#.. ....# ....# #..#. #....
#...# ####. .###. ..#.. #...# #...# #.#.# ..#.. ..#.. ..#.. #.#.# ..#.. ...#. .###. ##### ####.
#.#.# #.#.. ....# ..#.. #...# #...# #.#.# .#.#. ..#.. .#... ##..# ..#.. ..#.. ....# ...#. ....#
#..#. #..#. ....# ..#.. #...# .#.#. ##.## #...# ..#.. #.... #...# ..#.. .#... ....# ...#. ....#
.##.# #...# ####. ..#.. .###. ..#.. #...# #...# ..#.. ##### .###. .###. ##### ####. ...#. ####.

.###. ##### .###. .###. ..... ..... ..... ....# ##..# .##.. ..... .###. ..... ...#. .#... .###.
#.... ....# #...# #...# ..... ..... ..... ....# ##..# #..#. .##.. #...# ..#.. ..#.. ..#.. #...#
#.... ...#. #...# #...# ..... ..... ..... ...#. ...#. .##.. .##.. ....# ..#.. .#... ...#. #...#
####. ...#. .###. .#### ..... .###. ..... ..#.. ..#.. ..... ..... ...#. ##### .#... ...#. #...#
#...# ..#.. #...# ....# ..... ..... ..... .#... .#... ..... .##.. ..#.. ..#.. .#... ...#. .#.#.
#...# ..#.. #...# ....# .##.. ..... ..... #.... #..## ..... .##.. ..... ..#.. ..#.. ..#.. .#.#.
.###. ..#.. .###. .###. .##.. ..... ##### #.... #..## ..... ..... ..#.. ..... ...#. .#... ##.##
"""

shown = b""
updates = 0
said = ""


def update(readings: list[Measured]) -> None:
    """Shows the readings of the next plugin."""
    global shown, updates, said
    screens = list(layout(readings)) or [["No readings yet"]]
    new = draw(screens[updates % len(screens)])
    old = b"" if updates % REFRESH_UPDATES == 0 else shown
    updates += 1
    try:
        i2c.run(ADDRESS, list(steps(old, new)))
        shown, said = new, ""
    except Fault as fault:
        # It may come back without its memory.
        shown = b""
        # Once, and not each cycle.
        if said != str(fault):
            said = str(fault)
            log.warn(f"the display shows nothing new: {fault}")


def layout(readings: list[Measured]) -> Iterator[list[str]]:
    """Screens of text: a title, and a line for each reading."""
    for (node, plugin), group in groupby(readings, lambda one: (one.node, one.plugin)):
        lines = [line(one) for one in group]
        for first in range(0, len(lines), ROWS - 1):
            yield [f"{node} {plugin}", *lines[first : first + ROWS - 1]]


def line(one: Measured) -> str:
    """The name on the left, the value on the right."""
    if one.stale:
        value = "silent"
    elif one.value is None:
        value = "failed"
    else:
        value = f"{one.value:.{1 if abs(one.value) < 1_000 else 0}f}{one.unit}"
    room = max(0, LINE_CHARS - 1 - len(value))
    return f"{one.name[:room]:{room}} {value}"


def draw(lines: list[str]) -> bytes:
    """The memory of the display."""
    rows = (b"".join(map(glyph, text.upper()[:LINE_CHARS])).ljust(WIDTH, b"\0") for text in lines)
    return b"".join(rows).ljust(ROWS * WIDTH, b"\0")


def glyph(char: str) -> bytes:
    """The columns of a character, and one that is empty."""
    if char == " ":
        return bytes(6)
    return GLYPHS.get(char, GLYPHS["?"])


def glyphs() -> Iterator[tuple[str, bytes]]:
    """The font in the form that the display wants."""
    bands = [band.splitlines() for band in FONT.strip("\n").split("\n\n")]
    for index, char in enumerate(CHARS):
        band, left = bands[index // 16], index % 16 * 6
        columns = zip(*(row[left : left + 5] for row in band), strict=True)
        yield (
            char,
            bytes(sum((dot == "#") << bit for bit, dot in enumerate(column)) for column in columns)
            + b"\0",
        )


def steps(old: bytes, new: bytes) -> Iterator[i2c.Step]:
    """What makes ``new`` of ``old``. If that is empty, the display is set up first."""
    if not old:
        yield i2c.Write(COMMANDS + SETUP)
    for row in range(ROWS):
        for first, end in spans(old, new, row * WIDTH):
            columns = bytes([0x21, first % WIDTH, (end - 1) % WIDTH])
            yield i2c.Write(COMMANDS + columns + bytes([0x22, row, row]))
            yield i2c.Write(PIXELS + new[first:end])
    if not old:
        yield i2c.Write(COMMANDS + SWITCH_ON)


def spans(old: bytes, new: bytes, start: int) -> Iterator[tuple[int, int]]:
    """Where the row at ``start`` has changed, from the first byte to the one after the last."""
    if not old:
        yield start, start + WIDTH
        return
    changed = [at for at in range(start, start + WIDTH) if old[at] != new[at]]
    while changed:
        size = 1
        while size < len(changed) and changed[size] - changed[size - 1] <= GAP_MAX:
            size += 1
        yield changed[0], changed[size - 1] + 1
        changed = changed[size:]


GLYPHS = dict(glyphs())
