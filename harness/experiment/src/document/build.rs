use std::collections::HashMap;

use super::map::OpenMap;
use super::{Scalar, Size, SourceSpan, YamlNode, YamlValue};
use crate::diagnostic::Diagnostic;

/// The maximum nesting depth of maps and lists.
pub(super) const MAX_DEPTH: usize = 64;

/// An error after which parsing cannot continue.
pub(super) type Fatal = Box<Diagnostic>;

pub(super) fn fatal<T>(span: SourceSpan, message: impl Into<String>) -> Result<T, Fatal> {
    Err(Box::new(Diagnostic::new(span, message)))
}

fn check_depth(span: SourceSpan, depth: usize) -> Result<(), Fatal> {
    if depth <= MAX_DEPTH {
        Ok(())
    } else {
        fatal(
            span,
            format!("maps and lists are nested more than {MAX_DEPTH} levels deep"),
        )
    }
}

/// The size limit of a document, which guards against mistakes and attacks.
#[derive(Clone, Copy)]
pub(super) struct DocumentLimit {
    /// The size with all aliases expanded.
    pub(super) size: Size,
    /// The hint that is shown when the limit is exceeded.
    pub(super) hint: &'static str,
}

/// Builds a tree from a parser's events.
pub(super) struct Builder {
    most: DocumentLimit,
    stack: Vec<OpenCollection>,
    anchors: HashMap<usize, Anchored>,
    size: Size,
    root: Option<YamlNode>,
    found: Vec<Diagnostic>,
}

/// A list or map that is not closed yet.
struct OpenCollection {
    anchor: usize,
    span: SourceSpan,
    size: Size,
    /// The collection's custom tag, if it has one.
    foreign: Option<String>,
    collection: Collection,
}

pub(super) enum Collection {
    List(Vec<YamlNode>),
    Map(OpenMap),
}

struct Anchored {
    node: YamlNode,
    size: Size,
    height: usize,
}

impl Builder {
    pub(super) fn new(most: DocumentLimit) -> Builder {
        Builder {
            most,
            stack: Vec::new(),
            anchors: HashMap::new(),
            size: Size::default(),
            root: None,
            found: Vec::new(),
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.root.is_some()
    }

    pub(super) fn into_parts(self) -> (Option<YamlNode>, Vec<Diagnostic>) {
        (self.root, self.found)
    }

    pub(super) fn scalar(
        &mut self,
        span: SourceSpan,
        scalar: Scalar,
        foreign: Option<String>,
        anchor: usize,
    ) -> Result<(), Fatal> {
        let value = foreign.map_or(YamlValue::Scalar(scalar), YamlValue::Foreign);
        self.finish(YamlNode { span, value }, anchor, Size::default())
    }

    pub(super) fn open(
        &mut self,
        span: SourceSpan,
        foreign: Option<String>,
        anchor: usize,
        collection: Collection,
    ) -> Result<(), Fatal> {
        check_depth(span, self.stack.len() + 1)?;
        self.stack.push(OpenCollection {
            anchor,
            span,
            size: Size::default(),
            foreign,
            collection,
        });
        Ok(())
    }

    pub(super) fn close(&mut self, at: SourceSpan) -> Result<(), Fatal> {
        let open = self
            .stack
            .pop()
            .expect("the parser closes only what it opened");
        let (last, value) = match open.collection {
            Collection::List(elements) => {
                let last = elements.last().map(|node| node.span.end);
                (last, YamlValue::List(elements))
            }
            Collection::Map(map) => (map.end(), YamlValue::Map(map.close())),
        };
        // A flow collection ends at its closing bracket. The end event of a block collection has no width, so the block
        // ends with its last value.
        let bracketed = at.start < at.end;
        let end = if bracketed {
            at.end
        } else {
            last.unwrap_or(open.span.end)
        };
        let span = SourceSpan {
            start: open.span.start,
            end: end.max(open.span.start),
        };
        let value = open.foreign.map_or(value, YamlValue::Foreign);
        self.finish(YamlNode { span, value }, open.anchor, open.size)
    }

    pub(super) fn alias(&mut self, span: SourceSpan, anchor: usize) -> Result<(), Fatal> {
        let Some(anchored) = self.anchors.get(&anchor) else {
            return fatal(span, "an anchor cannot contain itself");
        };
        check_depth(span, self.stack.len() + anchored.height)?;
        self.size += anchored.size;
        self.check_size(span)?;
        let (node, size) = (anchored.node.clone(), anchored.size);
        self.attach(node, size)
    }

    /// Adds a finished node. `inside` is the size of its content, which has been counted already.
    fn finish(&mut self, node: YamlNode, anchor: usize, inside: Size) -> Result<(), Fatal> {
        let own = match &node.value {
            YamlValue::List(_) | YamlValue::Map(_) => Size::of_text(""),
            _ => node.size(),
        };
        self.size += own;
        self.check_size(node.span)?;
        let size = own + inside;
        if anchor != 0 {
            let height = height(&node);
            self.anchors.insert(
                anchor,
                Anchored {
                    node: node.clone(),
                    size,
                    height,
                },
            );
        }
        self.attach(node, size)
    }

    /// Adds a complete node to the open collection.
    fn attach(&mut self, node: YamlNode, size: Size) -> Result<(), Fatal> {
        let Some(open) = self.stack.last_mut() else {
            self.root = Some(node);
            return Ok(());
        };
        open.size += size;
        match &mut open.collection {
            Collection::List(elements) => elements.push(node),
            Collection::Map(map) => map.take(node, &mut self.found)?,
        }
        Ok(())
    }

    fn check_size(&self, span: SourceSpan) -> Result<(), Fatal> {
        let DocumentLimit { size, hint } = self.most;
        let Some(limit) = self.size.beyond(size) else {
            return Ok(());
        };
        let message = format!("more than {limit}, once aliases are expanded");
        if self.size.values <= size.values {
            let hint = "every alias is a copy of its anchor, so use fewer aliases of long texts";
            return Err(Box::new(Diagnostic::new(span, message).help(hint)));
        }
        Err(Box::new(Diagnostic::new(span, message).help(hint)))
    }
}

fn height(node: &YamlNode) -> usize {
    let inner = match &node.value {
        YamlValue::List(elements) => elements.iter().map(height).max(),
        YamlValue::Map(entries) => entries.iter().map(|entry| height(&entry.node)).max(),
        YamlValue::Scalar(_) | YamlValue::Foreign(_) | YamlValue::Pruned => return 0,
    };
    1 + inner.unwrap_or(0)
}
