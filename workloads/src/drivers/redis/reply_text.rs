use resp::Reply;

/// Formats a reply for use in a message.
pub(crate) fn reply_text(reply: &Reply<'_>) -> String {
    match reply {
        Reply::Simple(text) | Reply::Error(text) | Reply::Bulk(text) => {
            // The limit leaves room for the long error of Redis's protected mode, which ends with its remedies.
            format!("{:.2000}", String::from_utf8_lossy(text))
        }
        Reply::Integer(number) => number.to_string(),
        Reply::Nil => "no value".to_owned(),
        Reply::Array(replies) => format!("a list of {} values", replies.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_is_shown_as_bounded_text() {
        let denied = "DENIED Redis is running in protected mode";
        assert_eq!(reply_text(&Reply::Error(denied.as_bytes())), denied);
        assert_eq!(reply_text(&Reply::Bulk(&[b'x'; 9000])).len(), 2000);
    }
}
