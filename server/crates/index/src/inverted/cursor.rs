//! Walks through all terms of a dictionary in order, for a merge.
//!
//! tantivy's stream decodes each node in full, and keeps it on a stack. Nearly all nodes of a
//! random id are links to the node just before them, which take one or two bytes, and need neither.

use super::dictionary::LazyDictionary;
use crate::segment_writer::transducer::{CODED_INPUTS, NEAR_LINK};
use std::io;
use tantivy::postings::TermInfo;
use tantivy_fst::raw::{CompiledAddr, Node};

/// A position among the terms of a dictionary. It begins before the first.
pub(crate) struct TermCursor<'d> {
    dictionary: &'d LazyDictionary,
    bytes: &'d [u8],
    /// The root, until it is entered.
    root: Option<CompiledAddr>,
    /// The nodes on the path of the current term that have further transitions.
    branches: Vec<Branch<'d>>,
    term: Vec<u8>,
    /// How many terms it has reached.
    terms: u64,
}

struct Branch<'d> {
    node: Node<'d>,
    next_transition: usize,
    /// The length of the path to the node.
    depth: usize,
}

impl<'d> TermCursor<'d> {
    /// Verifies the whole dictionary.
    pub(crate) fn new(dictionary: &'d LazyDictionary) -> io::Result<Self> {
        let bytes = dictionary.whole.read(0..dictionary.whole.len())?;
        Ok(Self {
            dictionary,
            bytes,
            root: Some(dictionary.root),
            branches: Vec::new(),
            term: Vec::new(),
            terms: 0,
        })
    }

    /// Moves to the next term, and returns whether there is one.
    pub(crate) fn advance(&mut self) -> bool {
        while let Some(address) = self.root.take().or_else(|| self.follow_branch()) {
            let node = self
                .dictionary
                .transducer
                .node(self.follow_near_links(address));
            let is_final = node.is_final();
            if !node.is_empty() {
                self.branches.push(Branch {
                    node,
                    next_transition: 0,
                    depth: self.term.len(),
                });
            }
            if is_final {
                self.terms += 1;
                return true;
            }
        }
        false
    }

    /// Takes the next transition of the deepest branch, and returns its target.
    fn follow_branch(&mut self) -> Option<CompiledAddr> {
        let branch = self.branches.last_mut()?;
        let transition = branch.node.transition(branch.next_transition);
        self.term.truncate(branch.depth);
        self.term.push(transition.inp);
        branch.next_transition += 1;
        if branch.next_transition == branch.node.len() {
            self.branches.pop();
        }
        Some(transition.addr)
    }

    /// Returns the first node from `address` on that is no link to the node just before it. The
    /// header of the dictionary begins with a small number, so the address of the final node
    /// without transitions, which is 0, does not look like one.
    fn follow_near_links(&mut self, mut address: CompiledAddr) -> CompiledAddr {
        while let Some(code) = self.bytes[address].checked_sub(NEAR_LINK) {
            if code == 0 {
                self.term.push(self.bytes[address - 1]);
                address -= 2;
            } else {
                self.term.push(CODED_INPUTS[usize::from(code) - 1]);
                address -= 1;
            }
        }
        address
    }

    /// Returns the current term.
    pub(crate) fn term(&self) -> &[u8] {
        &self.term
    }

    /// Returns the entry of the current term.
    pub(crate) fn info(&self) -> io::Result<TermInfo> {
        self.dictionary.entry(self.terms - 1)
    }
}
