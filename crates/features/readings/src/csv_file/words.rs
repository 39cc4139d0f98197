//! The word lists in `words.txt`.

use std::sync::LazyLock;

/// Declares each list once, so that [`List::ALL`] cannot miss a variant.
macro_rules! lists {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// A list in `words.txt`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum List {
            $($(#[$doc])* $variant,)*
        }

        impl List {
            const ALL: &[Self] = &[$(Self::$variant,)*];

            pub(super) fn named(name: &str) -> Option<Self> {
                match name {
                    $($name => Some(Self::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

lists! {
    /// Placeholders for a missing value.
    Gap = "gap",
    On = "on",
    Off = "off",
    Am = "am",
    Pm = "pm",
    OClock = "o-clock",
    /// Labels of rows that hold a sum or an average.
    Total = "total",
    /// Status words, which describe a row rather than identify a sensor.
    Status = "status",

    /// Words that suggest that a title names a time zone.
    ZoneHint = "zone-hint",
    /// Words that resemble time zone abbreviations but are not.
    NoZone = "no-zone",

    Time = "time",
    /// Titles that mean "time" and nothing more specific.
    PlainTime = "plain-time",
    Hour = "hour",
    Minute = "minute",
    Second = "second",
    /// Titles for time-of-day columns.
    Clock = "clock",
    /// Titles of a column that holds AM or PM.
    Half = "half",
    Zone = "zone",
    /// Titles for columns that only resemble a time of day, such as durations.
    NoClock = "no-clock",

    Series = "series",
    Value = "value",
    Unit = "unit",
    /// Titles of columns that identify a sensor, a room or a quantity.
    Key = "key",
    /// Words that mark a key column even when part of a longer title.
    Id = "id",
    Remark = "remark",
    /// Titles for row number columns.
    Counter = "counter",
    /// Words for quantities that sensors commonly measure.
    Measured = "measured",
    Range = "range",
    Min = "min",
    Max = "max",
    /// Words after which a single letter is a label and not a unit, as in `phase_c`.
    Lettered = "lettered",
    /// Units that are also ordinary words.
    Doubtful = "doubtful",

    // These have the names of quantities in `units.txt`, and are looked up by those names.
    Temperature = "temperature",
    Pressure = "pressure",
    Power = "power",
    ApparentPower = "apparent-power",
    ReactivePower = "reactive-power",
    Energy = "energy",
    Voltage = "voltage",
    Current = "current",
    Charge = "charge",
    Speed = "speed",
    Length = "length",
    Volume = "volume",
    Gallons = "gallons",
    Mass = "mass",
    Duration = "duration",
    Angle = "angle",
    Level = "level",
}

/// The words of each list, indexed by [`List`].
static WORDS: LazyLock<Vec<Vec<&str>>> = LazyLock::new(|| {
    let mut lists = vec![Vec::new(); List::ALL.len()];
    for line in lines() {
        if let Some((name, words)) = line.split_once(": ")
            && let Some(list) = List::named(name)
        {
            lists[list as usize].extend(words.split(", "));
        }
    }
    lists
});

fn lines() -> impl Iterator<Item = &'static str> {
    include_str!("words.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

impl List {
    fn words(self) -> &'static [&'static str] {
        &WORDS[self as usize]
    }

    /// Whether the whole of `text` is in the list.
    pub(super) fn contains(self, text: &str) -> bool {
        self.words().contains(&text.to_lowercase().as_str())
    }

    /// Whether `text` contains a word from the list. A starred word also matches inside a longer one.
    pub(super) fn occurs_in(self, text: &str) -> bool {
        let text = text.to_lowercase();
        let words = self.words();
        let mut starred = words.iter().filter_map(|word| word.strip_prefix('*'));
        split(&text).any(|word| words.contains(&word)) || starred.any(|part| text.contains(part))
    }

    /// If `text` begins with a word from the list, returns the rest.
    pub(super) fn strip_from(self, text: &str) -> Option<&str> {
        self.words().iter().find_map(|word| {
            let (head, rest) = text.split_at_checked(word.len())?;
            let is_whole_word = !rest.starts_with(char::is_alphabetic);
            (head.eq_ignore_ascii_case(word) && is_whole_word).then_some(rest)
        })
    }
}

/// The words of `text`.
pub(super) fn split(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_list_exists_in_the_file() {
        for list in List::ALL {
            assert!(!list.words().is_empty(), "{list:?}");
        }
    }

    #[test]
    fn each_line_of_the_file_belongs_to_a_list() {
        for line in lines() {
            let list = line.split_once(": ").and_then(|(name, _)| List::named(name));
            assert!(list.is_some(), "{line}");
        }
    }
}
