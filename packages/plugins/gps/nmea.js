// Sentences of NMEA 0183, as receivers send them: `$GPGGA,...*47` and the end of a line.

/** Characters that are kept of a sentence that has not ended. The standard allows 82. */
const SENTENCE_CHARS_MAX = 256;

/** Makes sentences of the pieces that arrive. */
export class Sentences {
  #rest = "";

  /** The sentences that `bytes` end: the fields of each, or null where the checksum is wrong. */
  take(bytes) {
    const text = this.#rest + Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
    const lines = text.split("\n");
    this.#rest = lines.pop().slice(-SENTENCE_CHARS_MAX);
    return lines.filter((line) => line.includes("$")).map(fields);
  }
}

/** The fields of the sentence at the end of `line`. What is before it lost its own end. */
function fields(line) {
  const sentence = line.slice(line.lastIndexOf("$") + 1).trimEnd();
  const [, text, checksum] = /^(.*)\*([0-9A-Fa-f]{2})$/.exec(sentence) ?? [];
  if (text === undefined) return null;
  const sum = Array.from(text).reduce((sum, character) => sum ^ character.charCodeAt(0), 0);
  return sum === parseInt(checksum, 16) ? text.split(",") : null;
}

/** Where a receiver is, from the fields of a sentence GGA. What it does not tell is null. */
export function position([, , latitude, north, longitude, east, fix, satellites, , altitude]) {
  return {
    latitude: degrees(latitude, { N: 1, S: -1 }[north], 90),
    longitude: degrees(longitude, { E: 1, W: -1 }[east], 180),
    altitude: number(altitude),
    satellites: number(satellites) ?? 0,
    fix: number(fix) ?? 0,
  };
}

/** `4807.038` are 48 degrees and 7.038 minutes. */
function degrees(text, sign, most) {
  const value = number(text);
  if (value === null || sign === undefined) return null;
  const whole = Math.trunc(value / 100);
  const sum = whole + (value - whole * 100) / 60;
  // Seven places are a centimetre.
  return sum <= most ? (sign * Math.round(sum * 1e7)) / 1e7 : null;
}

function number(text = "") {
  return /^-?\d+(\.\d*)?$/.test(text) ? Number(text) : null;
}
