use std::path::Path;

use super::{Node, REQUEST_TIMEOUT};
use crate::agent::wire::{AgentRequest, AgentResponse, DirEntry, LogPiece, MAX_PAYLOAD};
use crate::cluster::error::NodeError;

impl Node {
    /// Writes a file on the node with the permissions `mode`.
    ///
    /// # Errors
    /// Fails if it cannot be written.
    pub async fn put_file(&self, path: &Path, content: &[u8], mode: u32) -> Result<(), NodeError> {
        let content = self.content_with_own_paths(content.to_vec());
        let mut offset = 0;
        // An empty file is one empty chunk.
        loop {
            let end = content.len().min(offset + MAX_PAYLOAD);
            let request = AgentRequest::PutFile {
                path: path.to_owned(),
                offset: offset as u64,
                mode,
            };
            self.link
                .ask(
                    request,
                    content[offset..end].to_vec(),
                    REQUEST_TIMEOUT,
                    None,
                )
                .await?;
            offset = end;
            if offset == content.len() {
                return Ok(());
            }
        }
    }

    /// Reads a file of the node, at most `limit` bytes of it.
    ///
    /// # Errors
    /// Fails if it cannot be read.
    pub async fn fetch(&self, path: &Path, limit: usize) -> Result<Vec<u8>, NodeError> {
        self.fetch_from(path, 0, limit).await
    }

    /// Like [`Node::fetch`], but starts at `offset`.
    ///
    /// # Errors
    /// Fails if it cannot be read.
    pub async fn fetch_from(
        &self,
        path: &Path,
        offset: u64,
        limit: usize,
    ) -> Result<Vec<u8>, NodeError> {
        let mut content = Vec::new();
        loop {
            let request = AgentRequest::GetFile {
                path: path.to_owned(),
                offset: offset + content.len() as u64,
            };
            let (_, chunk) = self
                .link
                .ask(request, Vec::new(), REQUEST_TIMEOUT, None)
                .await?;
            let end = chunk.len() < MAX_PAYLOAD;
            content.extend(chunk);
            if end || content.len() >= limit {
                content.truncate(limit);
                return Ok(content);
            }
        }
    }

    /// Reads the next piece of a log, by its name, from `offset` on.
    ///
    /// # Errors
    /// Fails if it cannot be read.
    pub async fn log_piece(&self, log: &str, offset: u64) -> Result<LogPiece, NodeError> {
        let path = self.logs().join(log);
        let request = AgentRequest::GetLog { path, offset };
        match self
            .link
            .ask(request, Vec::new(), REQUEST_TIMEOUT, None)
            .await?
        {
            (AgentResponse::LogChunk { left_out }, bytes) => Ok(LogPiece { left_out, bytes }),
            (other, _) => Err(self.unexpected_response(&other)),
        }
    }

    /// Lists a directory of the node.
    ///
    /// # Errors
    /// Fails if it cannot be read.
    pub async fn list_dir(&self, path: &Path) -> Result<Vec<DirEntry>, NodeError> {
        let path = path.to_owned();
        match self
            .ask(AgentRequest::ListDir { path }, REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Entries(entries) => Ok(entries),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Empties the data directory; servers must have ended.
    ///
    /// # Errors
    /// Fails if something cannot be removed.
    pub async fn wipe(&self) -> Result<(), NodeError> {
        self.done(AgentRequest::Wipe, REQUEST_TIMEOUT).await
    }

    /// Gives the data directory and its files to the account that the member will run as.
    ///
    /// # Errors
    /// Fails if there is no such account, or the agent is lost.
    pub async fn hand_over(&self, user: &str) -> Result<(), NodeError> {
        let user = user.to_owned();
        self.done(AgentRequest::HandOver { user }, REQUEST_TIMEOUT)
            .await
    }
}
