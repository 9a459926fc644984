/// The columns of a CSV file. Each has a name, and a function that formats its field of a row.
pub struct Columns<R>(Vec<(String, Field<R>)>);

type Field<R> = Box<dyn Fn(&R) -> String + Send + Sync>;

impl<R> Default for Columns<R> {
    fn default() -> Columns<R> {
        Columns(Vec::new())
    }
}

impl<R> Columns<R> {
    /// Appends a column.
    pub fn with(
        mut self,
        name: impl Into<String>,
        field: impl Fn(&R) -> String + Send + Sync + 'static,
    ) -> Columns<R> {
        self.0.push((name.into(), Box::new(field)));
        self
    }

    /// Returns the heading of each column.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// Formats a row.
    pub fn fields(&self, row: &R) -> impl Iterator<Item = String> {
        self.0.iter().map(move |(_, field)| field(row))
    }
}

/// Formats the value, or returns an empty string for `None`.
pub fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// Formats a number with `decimals` decimal places, or returns an empty string for `None`.
pub fn number(value: impl Into<Option<f64>>, decimals: usize) -> String {
    or_empty(value.into().map(|value| format!("{value:.decimals$}")))
}

/// Formats milliseconds with a precision of one microsecond.
pub fn milliseconds(value: impl Into<Option<f64>>) -> String {
    number(value, 3)
}
