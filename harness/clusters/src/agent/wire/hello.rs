use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt};

/// The protocol version, which changes whenever the meaning of a frame does.
const PROTOCOL: u32 = 3;

/// The prefix of the hello line, chosen so that no login shell prints it.
const MAGIC: &[u8] = b"\n\x02DEPBENCH-AGENT\x03 ";

/// The maximum number of bytes that a login shell may print before the hello line.
const MAX_NOISE: usize = 1024 * 1024;

/// The maximum length of the hello line, in bytes.
const MAX_LINE: usize = 64 * 1024;

/// The agent's first line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Version of the protocol.
    pub protocol: u32,
    /// The hash of the agent's executable, from [`crate::agent::program_hash`].
    pub program: String,
    /// Whether the agent could set itself up.
    pub greeting: Greeting,
}

/// Whether an agent could set itself up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The agent is ready for requests.
    Ready,
    /// The agent has exited for this reason.
    Refused(String),
}

/// No agent answered, or one that this controller does not understand.
#[derive(Debug, thiserror::Error)]
pub enum HelloError {
    /// The stream ended, or exceeded the size limit, without a hello line.
    #[error("no agent answered{}", heard(.noise))]
    Silent {
        /// The end of the output received, for the error message.
        noise: String,
    },
    /// The stream broke.
    #[error("the connection broke: {0}")]
    Io(#[from] std::io::Error),
    /// The line after the magic prefix is not a valid hello.
    #[error("the agent's first line cannot be understood: {0}")]
    Garbled(#[from] serde_json::Error),
    /// The program on the node is another build.
    #[error(
        "the agent is another build of depbench (protocol {theirs}, program {their_program}) than this controller \
         (protocol {PROTOCOL}, program {our_program}): copy this program to the node"
    )]
    OtherBuild {
        /// The agent's protocol.
        theirs: u32,
        /// The agent's program.
        their_program: String,
        /// The fingerprint of the controller's executable.
        our_program: String,
    },
    /// The agent could not set itself up.
    #[error("{0}")]
    Refused(String),
}

fn heard(noise: &str) -> String {
    if noise.is_empty() {
        String::new()
    } else {
        format!("; its last output was: `{noise}`")
    }
}

impl Hello {
    /// Creates the hello of an agent whose executable has the hash `program`.
    pub fn new(program: String, greeting: Greeting) -> Hello {
        Hello {
            protocol: PROTOCOL,
            program,
            greeting,
        }
    }

    /// The bytes to print.
    pub fn line(&self) -> Vec<u8> {
        let mut line = MAGIC.to_vec();
        line.extend(serde_json::to_vec(self).expect("a hello has only string keys"));
        line.push(b'\n');
        line
    }

    /// Checks that the agent is ready and is the same build as this program.
    ///
    /// # Errors
    /// Fails if the agent is another build, or could not set itself up.
    pub fn check(self, our_program: &str) -> Result<(), HelloError> {
        if self.protocol != PROTOCOL || self.program != our_program {
            return Err(HelloError::OtherBuild {
                theirs: self.protocol,
                their_program: self.program,
                our_program: our_program.to_owned(),
            });
        }
        match self.greeting {
            Greeting::Refused(reason) => Err(HelloError::Refused(reason)),
            Greeting::Ready => Ok(()),
        }
    }
}

/// Skips everything up to the agent's first line and reads it; the stream is then positioned at the first frame.
///
/// # Errors
/// The stream ends, breaks, or holds a megabyte without the magic.
pub async fn read_hello(from: &mut (impl AsyncRead + Unpin)) -> Result<Hello, HelloError> {
    read_through(from, MAGIC, MAX_NOISE).await?;
    let line = read_through(from, b"\n", MAX_LINE).await?;
    Ok(serde_json::from_slice(&line)?)
}

/// Reads up to and including `end`, and gives up after about `most` bytes.
async fn read_through(
    from: &mut (impl AsyncRead + Unpin),
    end: &[u8],
    most: usize,
) -> Result<Vec<u8>, HelloError> {
    let mut heard = Vec::new();
    while !heard.ends_with(end) {
        // Reading one byte at a time avoids consuming anything after `end`.
        let mut byte = [0];
        if heard.len() > most || from.read(&mut byte).await? == 0 {
            let noise = tail(&heard);
            return Err(HelloError::Silent { noise });
        }
        heard.push(byte[0]);
    }
    Ok(heard)
}

fn tail(heard: &[u8]) -> String {
    let text = String::from_utf8_lossy(&heard[heard.len().saturating_sub(400)..])
        .trim()
        .to_owned();
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hello() -> Hello {
        Hello::new("abc".into(), Greeting::Ready)
    }

    async fn read(bytes: &[u8]) -> (Result<Hello, HelloError>, usize) {
        let mut rest = bytes;
        let hello = read_hello(&mut rest).await;
        (hello, rest.len())
    }

    #[tokio::test(flavor = "current_thread")]
    async fn skips_login_shell_output() {
        let mut bytes =
            b"Last login: today\n\nDEPBENCH-AGENT {}\n\x1b[1mmotd\x02DEPBENCH\n".to_vec();
        bytes.extend(hello().line());
        bytes.extend(b"frame");
        let (got, rest) = read(&bytes).await;
        assert_eq!(got.unwrap(), hello());
        assert_eq!(rest, 5);
    }

    #[tokio::test(flavor = "current_thread")]
    async fn missing_hello_error_quotes_the_output() {
        let (got, _) = read(b"bash: depbench: command not found\n").await;
        let error = got.unwrap_err().to_string();
        assert!(error.contains("command not found"), "{error}");
        assert!(matches!(read(b"").await.0, Err(HelloError::Silent { .. })));
        let (got, _) = read(&[MAGIC, b"{}\n"].concat()).await;
        assert!(matches!(got, Err(HelloError::Garbled(_))));
        let flood = vec![b'x'; MAX_NOISE + 10];
        assert!(matches!(
            read(&flood).await.0,
            Err(HelloError::Silent { .. })
        ));
    }

    #[test]
    fn another_build_is_refused() {
        assert!(hello().check("abc").is_ok());
        assert!(matches!(
            hello().check("abd"),
            Err(HelloError::OtherBuild { .. })
        ));
        let refused = Hello::new("abc".into(), Greeting::Refused("no namespaces".into()));
        assert_eq!(
            refused.check("abc").unwrap_err().to_string(),
            "no namespaces"
        );
    }
}
