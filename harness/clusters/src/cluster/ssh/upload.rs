//! Uploads this program to a machine, once per build.

use std::borrow::Cow;
use std::io::SeekFrom;
use std::process::Output;

use openssh::{Session, Stdio};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;
use vocab::ids::NodeName;

use super::builds::Build;
use super::deadline::{FINISH_TIMEOUT, STALL_TIMEOUT, hangs, within};
use super::explain::{step, with_hint};
use super::script::script;
use super::survey::Survey;
use crate::cluster::SetupStep;

/// The number of bytes between two progress reports.
const CHUNK_BYTES: usize = 1 << 20;

const UPLOAD: &str = "upload this program";

const DAMAGED: &str =
    "the uploaded file is damaged or built for another architecture, and was removed: try again";

/// Appends standard input to `$2` in the directory `$1`, which is private to the account.
const APPEND: &str = r#"LC_ALL=C; export LC_ALL; umask 077 && mkdir -p "$1" && cat >> "$2""#;

/// Installs the upload `$1` as the program `$2` if its fingerprint is `$3`. A corrupt upload is removed, because it
/// cannot be resumed. An interrupted upload may still hold the file open for writing, which prevents executing it, so a
/// copy is executed in that case.
///
/// It exits with 124 if the program's loader or a library is missing (`openssh` would take the shell's 127 for its own
/// failure), with 125 if the fingerprint differs, and with 126 if it may not be executed.
const FINISH: &str = r#"
LC_ALL=C; export LC_ALL
chmod 700 "$1" || exit 1
identify() { said=$("$1" fingerprint); status=$?; }
copy() { cp "$1" "$1.copy" && mv -f "$1.copy" "$1" || { rm -f "$1.copy"; exit 126; }; }
identify "$1"
[ "$status" -ne 126 ] || { copy "$1"; identify "$1"; }
[ "$status" -ne 126 ] || exit 126
[ "$said" = "$3" ] || { rm -f "$1"; [ "$status" -ne 127 ] || exit 124; exit 125; }
mv -f "$1" "$2"
"#;

/// Uploads the program and returns its path there. Continues an upload that was interrupted.
pub(super) async fn upload(
    session: &Session,
    survey: &Survey,
    build: &Build,
    node: &NodeName,
    on_step: impl Fn(SetupStep),
) -> Result<String, String> {
    let Build { program, hash } = build;
    let path = format!("{}/depbench-{hash}", survey.cache);
    if survey.present {
        return Ok(path);
    }
    let read = |error: std::io::Error| format!("cannot read {}: {error}", program.display());
    let mut file = File::open(program).await.map_err(read)?;
    let size = file.metadata().await.map_err(read)?.len();
    let part = format!("{path}.{node}.part");
    let mut sent = if survey.partial <= size {
        survey.partial
    } else {
        0
    };
    file.seek(SeekFrom::Start(sent)).await.map_err(read)?;
    if sent < size {
        let mut copying = script(session, APPEND, [&survey.cache, &part])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .await
            .map_err(|error| step(UPLOAD, &error))?;
        let mut stdin = copying.stdin().take().ok_or("no standard input")?;
        let mut piece = vec![0; CHUNK_BYTES];
        on_step(SetupStep::UploadStarted {
            node: node.clone(),
            there: sent,
            total: size,
        });
        loop {
            let read = file.read(&mut piece).await.map_err(read)?;
            if read == 0 || !put(&mut stdin, &piece[..read]).await? {
                break;
            }
            sent += read as u64;
            on_step(SetupStep::Upload {
                node: node.clone(),
                done: sent,
                total: size,
            });
        }
        drop(stdin);
        let output = within(FINISH_TIMEOUT, UPLOAD, copying.wait_with_output()).await?;
        if !output.status.success() {
            return Err(failed(&survey.cache, &output.stderr));
        }
    }
    let mut finish = script(session, FINISH, [&part, &path, hash]);
    let finished = within(
        FINISH_TIMEOUT,
        "start the uploaded program",
        finish.output(),
    )
    .await?;
    if !finished.status.success() {
        return Err(unusable(&finished, &survey.cache, &part));
    }
    on_step(SetupStep::UploadFinished(node.clone()));
    Ok(path)
}

/// Returns why [`FINISH`] failed for the upload `part` in the directory `cache`.
fn unusable(finished: &Output, cache: &str, part: &str) -> String {
    let said = stderr_text(&finished.stderr);
    let said = said.trim();
    // This is the message of glibc's loader for a library that is too old.
    let is_too_old = said.contains("not found (required by");
    match finished.status.code() {
        Some(125) if !is_too_old => failed(cache, format!("{said}\n{DAMAGED}").as_bytes()),
        Some(124 | 125) => format!(
            "this program is linked against libraries that the machine lacks, as one from `cargo install` can be: use \
             a static one, from `cargo build --release` in a clone or from `scripts/package.sh`; it said: {said}"
        ),
        Some(126) if !said.contains("Exec format error") => format!(
            "{part} may not be executed, as on a file system that is mounted `noexec`: install the program elsewhere and \
             give `login: {{program: …}}`; it said: {said}"
        ),
        _ => failed(cache, &finished.stderr),
    }
}

/// Writes all of `piece`, and only times out if no progress is made. Returns false if the other end stops accepting
/// data, in which case that end reports the reason.
async fn put(stdin: &mut (impl AsyncWrite + Unpin), mut piece: &[u8]) -> Result<bool, String> {
    while !piece.is_empty() {
        let taken = timeout(STALL_TIMEOUT, stdin.write(piece)).await;
        let taken = taken.map_err(|_| {
            let symptom = format_args!("the upload made no progress for {STALL_TIMEOUT:?}");
            hangs(UPLOAD, symptom)
        })?;
        match taken {
            Ok(taken) if taken > 0 => piece = &piece[taken..],
            _ => return Ok(false),
        }
    }
    Ok(true)
}

fn failed(cache: &str, stderr: &[u8]) -> String {
    let said = stderr_text(stderr);
    with_hint(&format!(
        "cannot upload this program to {cache}: {}",
        said.trim()
    ))
}

fn stderr_text(stderr: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(stderr)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::io::duplex;
    use tokio::time::sleep;

    #[tokio::test(start_paused = true)]
    async fn times_out_on_stalled_but_not_on_slow_uploads() {
        let (mut here, mut there) = duplex(10);
        let slowly = async {
            let mut taken = [0; 10];
            for _ in 0..20 {
                sleep(STALL_TIMEOUT - Duration::from_secs(1)).await;
                there.read_exact(&mut taken).await.unwrap();
            }
        };
        let (put_all, ()) = tokio::join!(put(&mut here, &[7; 200]), slowly);
        assert_eq!(put_all, Ok(true));
        let told = put(&mut here, &[7; 200]).await.unwrap_err();
        assert!(
            told.contains("the upload made no progress for 60s"),
            "{told}"
        );
        drop(there);
        assert_eq!(put(&mut here, &[7; 200]).await, Ok(false));
    }
}
