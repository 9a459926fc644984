/// A semantic colour, which the report can restyle in dark mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ThemeColor {
    /// The background colour.
    Paper,
    /// Primary text.
    Text,
    /// Secondary text.
    Muted,
    /// Axes and ticks.
    Axis,
    /// Lines of the grid.
    Grid,
    /// Elements that mark a fault.
    Fault,
    /// The data series with this index.
    Series(usize),
}

/// Okabe and Ito's colours and two of Paul Tol's, which the colour-blind can tell apart, in an order in which neighbours also
/// differ in lightness.
const SERIES: [(&str, [u8; 3]); 9] = [
    ("c0", [0x00, 0x72, 0xb2]),
    ("c1", [0xd5, 0x5e, 0x00]),
    ("c2", [0x56, 0xb4, 0xe9]),
    ("c3", [0x00, 0x9e, 0x73]),
    ("c4", [0xcc, 0x79, 0xa7]),
    ("c5", [0xe6, 0x9f, 0x00]),
    ("c6", [0x88, 0x22, 0x55]),
    ("c7", [0x99, 0x99, 0x33]),
    ("c8", [0x55, 0x55, 0x55]),
];

impl ThemeColor {
    /// The number of series whose lines a reader can tell apart in one panel.
    pub(crate) const DISTINCT: usize = 7;

    /// Returns the colour's name in style sheets.
    pub(crate) fn name(self) -> &'static str {
        match self {
            ThemeColor::Paper => "paper",
            ThemeColor::Text => "text",
            ThemeColor::Muted => "muted",
            ThemeColor::Axis => "axis",
            ThemeColor::Grid => "grid",
            ThemeColor::Fault => "fault",
            ThemeColor::Series(index) => SERIES[index % SERIES.len()].0,
        }
    }

    /// Returns the RGB value for a white background.
    pub(crate) fn rgb(self) -> [u8; 3] {
        match self {
            ThemeColor::Paper => [0xff; 3],
            ThemeColor::Text => [0x1a; 3],
            ThemeColor::Muted => [0x66; 3],
            ThemeColor::Axis => [0x80; 3],
            ThemeColor::Grid => [0xe4; 3],
            ThemeColor::Fault => [0xd5, 0x5e, 0x00],
            ThemeColor::Series(index) => SERIES[index % SERIES.len()].1,
        }
    }
}
