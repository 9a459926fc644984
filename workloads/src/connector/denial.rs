use std::error::Error;
use std::io;

use rustls::{AlertDescription as Alert, CertificateError};

/// A password, a certificate or the use of TLS does not fit the server. That says nothing about the server's health.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Denial(String);

pub(crate) fn denied(reason: impl Into<String>) -> io::Error {
    io::Error::other(Denial(reason.into()))
}

impl Denial {
    /// Looks for a denial among the causes of an error.
    pub fn find(error: &(dyn Error + 'static)) -> Option<Denial> {
        if let Some(denial) = error.downcast_ref::<Denial>() {
            Some(denial.clone())
        } else if let Some(error) = error.downcast_ref() {
            tls_reason(error).map(Denial)
        } else if let Some(error) = error.downcast_ref::<io::Error>() {
            // Its `source` would skip the error that it wraps.
            Denial::find(error.get_ref()?)
        } else {
            Denial::find(error.source()?)
        }
    }
}

fn tls_reason(error: &rustls::Error) -> Option<String> {
    use rustls::Error::{AlertReceived, InvalidCertificate, InvalidMessage, PeerIncompatible};
    Some(match error {
        InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "the server's certificate is not signed by a trusted CA".to_owned()
        }
        InvalidCertificate(problem) => {
            format!("the server's certificate is not accepted: {problem}")
        }
        AlertReceived(
            alert @ (Alert::CertificateRequired
            | Alert::BadCertificate
            | Alert::UnknownCA
            | Alert::CertificateUnknown
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::UnsupportedCertificate
            | Alert::DecryptError
            | Alert::AccessDenied),
        ) => format!("the server requires a client certificate that it trusts ({alert:?})"),
        // This is also how TLS 1.2 reports a missing client certificate.
        AlertReceived(Alert::HandshakeFailure) => {
            "the server requires a client certificate, or has no cipher in common with depbench"
                .to_owned()
        }
        InvalidMessage(_) | PeerIncompatible(_) | AlertReceived(Alert::ProtocolVersion) => {
            format!("the server does not speak TLS 1.2 or 1.3 on this port ({error})")
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_server_or_a_firewall_is_no_denial() {
        let alert = |alert| io::Error::other(rustls::Error::AlertReceived(alert));
        for (error, is_denial) in [
            (io::Error::other(denied("no")), true),
            (alert(Alert::UnknownCA), true),
            (alert(Alert::InternalError), false),
            (io::ErrorKind::PermissionDenied.into(), false),
        ] {
            assert_eq!(Denial::find(&error).is_some(), is_denial, "{error}");
        }
    }
}
