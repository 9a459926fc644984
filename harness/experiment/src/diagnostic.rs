use super::document::SourceSpan;

/// An error at a position of the file.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Diagnostic {
    /// The offending text.
    pub span: SourceSpan,
    /// The error message, in lower case and on one line.
    pub message: String,
    /// The label beside the underlined text, which says what was expected there.
    pub label: Option<String>,
    /// A suggestion for fixing the error.
    pub help: Option<String>,
}

impl Diagnostic {
    pub(crate) fn new(span: SourceSpan, message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            span,
            message: message.into(),
            label: None,
            help: None,
        }
    }

    pub(crate) fn label(mut self, label: impl Into<String>) -> Diagnostic {
        self.label = Some(label.into());
        self
    }

    /// Suggests the nearest valid name, if there is one.
    pub(crate) fn did_you_mean(self, near: Option<&str>) -> Diagnostic {
        match near {
            Some(near) => self.help(format!("did you mean `{near}`?")),
            None => self,
        }
    }

    pub(crate) fn help(mut self, help: impl Into<String>) -> Diagnostic {
        self.help = Some(help.into());
        self
    }
}
