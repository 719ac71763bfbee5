//! Builds the finite state transducer of a term dictionary, which maps each term to its ordinal.
//!
//! The format is that of `tantivy-fst`. That builder takes any outputs, and allocates for every
//! byte of a term. With ordinals, the output of a transition is final when it is made, and most
//! nodes are *links*: not final, with one transition, and so without an output.
//!
//! A node is written after its targets, and is read backwards from its address, which is that of
//! its last byte.

use std::io::{self, Write};

/// The version of the format, and a type that nothing reads.
const HEADER: [u64; 2] = [2, 0];

/// The address of the final node without transitions, which is never written.
const LEAF: u64 = 0;

/// The first bits of a node's last byte: a link to the node just before it, any other link, and a
/// final node.
pub(crate) const NEAR_LINK: u8 = 0b1100_0000;
const FAR_LINK: u8 = 0b1000_0000;
const FINAL: u8 = 0b0100_0000;

/// The largest number of transitions that fits in the other bits.
const SHORT_COUNT_MAX: usize = 63;

/// A node with more transitions has a table from inputs to transitions.
const UNINDEXED_MAX: usize = 32;

/// The inputs that fit in the last byte of a link, in the order of their codes from 1 on.
pub(crate) const CODED_INPUTS: &[u8; 63] =
    b"te/oasripcnw.hlm-du012g=:bf3y5&_4v9678k%?xCDASFIBEjPTzRNM+LOqHG";

/// The code of each input; 0 if it has none.
static INPUT_CODES: [u8; 256] = {
    let mut codes = [0; 256];
    let mut at = 0;
    while at < CODED_INPUTS.len() {
        codes[CODED_INPUTS[at] as usize] = at as u8 + 1;
        at += 1;
    }
    codes
};

/// The buckets of the cache through which equal nodes are shared. Each has the two nodes that were
/// used last.
const BUCKETS: usize = 10_000;

/// The cache is emptied when it has collected this many transitions, because those of evicted nodes
/// are not freed.
const CACHED_TRANSITIONS_MAX: usize = 1 << 18;

/// After this many new nodes at the end of a term, its further links bypass the cache. They lead to
/// a new node, so they are not in it, and those of a random id would only evict others. An ending
/// that does recur is shared this many bytes further each time.
const NEW_NODES_CACHED: usize = 4;

/// Finished nodes are handed to the file in pieces of this size.
const PIECE_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq)]
struct Transition {
    input: u8,
    output: u32,
    target: u64,
}

/// A node on the path of the last term, which can still get transitions.
#[derive(Clone, Copy, Default)]
struct OpenNode {
    /// The ordinal of the first term that passes it.
    first: u32,
    /// Where its transitions begin in `transitions`.
    begin: u32,
    is_final: bool,
}

/// A node in the cache.
#[derive(Clone, Copy)]
enum Cached {
    Nothing,
    Link {
        input: u8,
        target: u64,
    },
    // Its transitions are in `cached_transitions`.
    Other {
        is_final: bool,
        count: u16,
        begin: u32,
    },
}

/// Written nodes with their addresses.
type Bucket = [(Cached, u64); 2];

const EMPTY_BUCKET: Bucket = [(Cached::Nothing, LEAF); 2];

/// Up to this many used buckets are kept in a list. Clearing all buckets would cost more than
/// writing a field of a tiny segment.
const LISTED_BUCKETS_MAX: usize = 128;

#[derive(Default)]
struct NodeCache {
    /// The used buckets with their numbers, while `table` is empty.
    listed: Vec<(usize, Bucket)>,
    table: Vec<Bucket>,
}

impl NodeCache {
    fn bucket(&mut self, number: usize) -> &mut Bucket {
        if number < self.table.len() {
            &mut self.table[number]
        } else {
            self.listed_bucket(number)
        }
    }

    #[cold]
    fn listed_bucket(&mut self, number: usize) -> &mut Bucket {
        let at = self
            .listed
            .iter()
            .position(|(listed, _)| *listed == number)
            .unwrap_or(self.listed.len());
        if at == LISTED_BUCKETS_MAX {
            self.table = vec![EMPTY_BUCKET; BUCKETS];
            for (listed, bucket) in self.listed.drain(..) {
                self.table[listed] = bucket;
            }
            return &mut self.table[number];
        }
        if at == self.listed.len() {
            self.listed.push((number, EMPTY_BUCKET));
        }
        &mut self.listed[at].1
    }
}

/// The nodes that are written.
struct Nodes {
    /// Those that the file does not have yet.
    bytes: Vec<u8>,
    /// The address of the first of these bytes.
    start: u64,
}

impl Nodes {
    /// The address at which the next node begins.
    fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }
}

/// Takes terms in ascending order.
pub(super) struct Transducer {
    nodes: Nodes,
    terms: u32,
    last_term: Vec<u8>,
    /// The root, and a node for each byte of the last term.
    open: Vec<OpenNode>,
    /// The transitions of the open nodes, except those along the last term.
    transitions: Vec<Transition>,
    cache: NodeCache,
    cached_transitions: Vec<Transition>,
}

impl Transducer {
    pub(super) fn new() -> Self {
        Transducer {
            nodes: Nodes {
                bytes: HEADER.into_iter().flat_map(u64::to_le_bytes).collect(),
                start: 0,
            },
            terms: 0,
            last_term: Vec::new(),
            open: vec![OpenNode::default()],
            transitions: Vec::new(),
            cache: NodeCache::default(),
            cached_transitions: Vec::new(),
        }
    }

    /// Adds a term that is greater than all before it. Every call must get the same `file`.
    pub(super) fn add(&mut self, term: &[u8], file: &mut dyn Write) -> io::Result<()> {
        let shared = self
            .last_term
            .iter()
            .zip(term)
            .take_while(|(one, other)| one == other)
            .count();
        assert!(
            self.terms == 0 || term.get(shared) > self.last_term.get(shared),
            "the terms of a dictionary must ascend"
        );
        self.close_below(shared);
        self.open.resize(
            term.len() + 1,
            OpenNode {
                first: self.terms,
                begin: self.transitions.len() as u32,
                is_final: false,
            },
        );
        self.open[term.len()].is_final = true;
        self.last_term.truncate(shared);
        self.last_term.extend_from_slice(&term[shared..]);
        self.terms = self.terms.checked_add(1).ok_or_else(|| {
            io::Error::new(io::ErrorKind::InvalidInput, "a field has too many terms")
        })?;

        if self.nodes.bytes.len() >= PIECE_BYTES {
            file.write_all(&self.nodes.bytes)?;
            self.nodes.start = self.nodes.end();
            self.nodes.bytes.clear();
        }
        if self.cached_transitions.len() >= CACHED_TRANSITIONS_MAX {
            self.cache = NodeCache::default();
            self.cached_transitions.clear();
        }
        Ok(())
    }

    /// Writes the rest of the transducer.
    pub(super) fn finish(mut self, file: &mut dyn Write) -> io::Result<()> {
        self.close_below(0);
        let root = self.close(self.open[0]);
        self.nodes.bytes.extend(
            [u64::from(self.terms), root]
                .into_iter()
                .flat_map(u64::to_le_bytes),
        );
        file.write_all(&self.nodes.bytes)
    }

    /// Closes the nodes after the first `depth` bytes of the last term.
    fn close_below(&mut self, depth: usize) {
        let mut new_nodes = 0;
        let mut at = self.last_term.len();
        while at > depth {
            let end = self.nodes.end();
            let mut target = self.close(self.open[at]);
            self.transitions.truncate(self.open[at].begin as usize);
            new_nodes += usize::from(self.nodes.end() > end);

            // An open node that has no transition yet, and is not final, becomes a link.
            let is_link =
                |node: &OpenNode| !node.is_final && node.begin as usize == self.transitions.len();
            while new_nodes >= NEW_NODES_CACHED && at - 1 > depth && is_link(&self.open[at - 1]) {
                at -= 1;
                put_link(&mut self.nodes, self.last_term[at], target);
                target = self.nodes.end() - 1;
            }

            let output = self.open[at].first - self.open[at - 1].first;
            at -= 1;
            self.transitions.push(Transition {
                input: self.last_term[at],
                output,
                target,
            });
        }
        self.open.truncate(depth + 1);
    }

    /// Returns the address of the deepest open node. Writes it unless an equal one is cached.
    fn close(
        &mut self,
        OpenNode {
            begin, is_final, ..
        }: OpenNode,
    ) -> u64 {
        let transitions = &self.transitions[begin as usize..];
        if is_final && transitions.is_empty() {
            return LEAF;
        }
        let link = match transitions {
            [only] if !is_final => Some((only.input, only.target)),
            _ => None,
        };
        let bucket = self.cache.bucket(bucket_of(is_final, transitions));
        let is_equal = |(cached, _): &(Cached, u64)| match *cached {
            Cached::Nothing => false,
            Cached::Link { input, target } => link == Some((input, target)),
            Cached::Other {
                is_final: was_final,
                count,
                begin,
            } => {
                (was_final, usize::from(count)) == (is_final, transitions.len())
                    && self.cached_transitions[begin as usize..].starts_with(transitions)
            }
        };
        if let Some(at) = bucket.iter().position(is_equal) {
            bucket.swap(0, at);
            return bucket[0].1;
        }
        let cached = if let Some((input, target)) = link {
            put_link(&mut self.nodes, input, target);
            Cached::Link { input, target }
        } else {
            put_node(&mut self.nodes, is_final, transitions);
            let begin = self.cached_transitions.len() as u32;
            self.cached_transitions.extend_from_slice(transitions);
            Cached::Other {
                is_final,
                count: transitions.len() as u16,
                begin,
            }
        };
        let address = self.nodes.end() - 1;
        *bucket = [(cached, address), bucket[0]];
        address
    }
}

/// FNV-1a over whole numbers. The 0 is the output of a final node.
fn bucket_of(is_final: bool, transitions: &[Transition]) -> usize {
    let mix = |hash: u64, number: u64| (hash ^ number).wrapping_mul(0x100_0000_01b3);
    let start = mix(mix(0xcbf2_9ce4_8422_2325, u64::from(is_final)), 0);
    let hash = transitions.iter().fold(start, |hash, next| {
        mix(
            mix(mix(hash, next.input.into()), next.output.into()),
            next.target,
        )
    });
    hash as usize % BUCKETS
}

/// Returns how a node that begins at `start` refers to `target`.
fn distance(start: u64, target: u64) -> u64 {
    if target == LEAF { LEAF } else { start - target }
}

/// The number of bytes that a number takes, at least one.
fn width_of(number: u64) -> u8 {
    (number | 1).ilog2() as u8 / 8 + 1
}

fn put_narrow(bytes: &mut Vec<u8>, number: u64, width: u8) {
    let end = bytes.len() + usize::from(width);
    bytes.extend_from_slice(&number.to_le_bytes());
    bytes.truncate(end);
}

#[inline]
fn put_link(nodes: &mut Nodes, input: u8, target: u64) {
    let distance = distance(nodes.end(), target);
    let code = INPUT_CODES[usize::from(input)];
    let bytes = &mut nodes.bytes;
    let is_near = distance == 1;
    if !is_near {
        put_narrow(bytes, distance, width_of(distance));
        bytes.push(width_of(distance) << 4);
    }
    if code == 0 {
        bytes.push(input);
    }
    bytes.push(code | if is_near { NEAR_LINK } else { FAR_LINK });
}

fn put_node(nodes: &mut Nodes, is_final: bool, transitions: &[Transition]) {
    let start = nodes.end();
    let count = transitions.len();
    let bytes = &mut nodes.bytes;
    let distances = || {
        transitions
            .iter()
            .rev()
            .map(|transition| distance(start, transition.target))
    };
    let distance_width = distances().max().map_or(0, width_of);
    // Outputs ascend.
    let output_width = transitions
        .last()
        .map_or(0, |last| width_of(last.output.into()));
    if is_final {
        put_narrow(bytes, 0, output_width);
    }
    transitions
        .iter()
        .rev()
        .for_each(|transition| put_narrow(bytes, transition.output.into(), output_width));
    distances().for_each(|distance| put_narrow(bytes, distance, distance_width));
    bytes.extend(transitions.iter().rev().map(|transition| transition.input));
    if count > UNINDEXED_MAX {
        let mut table = [u8::MAX; 256];
        transitions
            .iter()
            .enumerate()
            .for_each(|(at, transition)| table[usize::from(transition.input)] = at as u8);
        bytes.extend_from_slice(&table);
    }
    bytes.push((distance_width << 4) | output_width);
    let short_count = if count <= SHORT_COUNT_MAX {
        count as u8
    } else {
        0
    };
    if short_count == 0 {
        // 1 stands for 256, since a count of 1 is always short.
        bytes.push(u8::try_from(count).unwrap_or(1));
    }
    bytes.push(short_count | if is_final { FINAL } else { 0 });
}
