//! Turns an expression into a deterministic automaton: Thompson's construction, then the subset
//! construction.
//!
//! A symbol is a range of characters that the expression does not tell apart. The operand of a
//! complement is determinized on its own, and inserted with its accepting states inverted.

use super::expression::{Expression, LETTER_MAX};
use std::rc::Rc;
use tandem_common::{Error, Result, budget};

/// The state from which no accepting state can be reached.
pub(super) const DEAD: u32 = 0;

/// The accepting node of the nondeterministic automaton.
const ACCEPT: usize = 0;

/// Bounds time and memory, whatever `max_determinized_states` is. A step takes at most a few words
/// of memory.
pub(super) const STEPS_MAX: usize = 8_000_000;

/// How many steps a node of the nondeterministic automaton counts as.
const NODE_STEPS: usize = 32;

/// The average subset size that is allowed per state of `max_determinized_states`.
const NODES_PER_STATE: usize = 10;

pub(super) struct Dfa {
    /// The first code point of each symbol.
    alphabet: Vec<u32>,
    /// One row of symbols for each state.
    transitions: Vec<u32>,
    accepting: Vec<bool>,
    pub(super) start: u32,
    /// The cost of building it.
    pub(super) steps: usize,
}

impl Dfa {
    pub(super) fn symbol(&self, letter: u32) -> usize {
        symbol_in(&self.alphabet, letter)
    }

    #[inline]
    pub(super) fn next(&self, state: u32, symbol: usize) -> u32 {
        self.transitions[state as usize * self.alphabet.len() + symbol]
    }

    pub(super) fn accepts(&self, state: u32) -> bool {
        self.accepting[state as usize]
    }

    /// Returns the character that must follow in `state`, if there is no choice.
    pub(super) fn only_letter(&self, state: u32) -> Option<char> {
        let mut live = (0..self.alphabet.len()).filter(|symbol| self.next(state, *symbol) != DEAD);
        let symbol = live.next()?;
        if live.next().is_some() || self.accepts(state) {
            return None;
        }
        let letter = self.alphabet[symbol];
        if self.alphabet.get(symbol + 1) != Some(&(letter + 1)) {
            return None;
        }
        char::from_u32(letter)
    }

    /// Replaces the states that cannot lead to a match by [`DEAD`], so that a walk through a term
    /// dictionary stops there.
    fn prune(&mut self) {
        let mut sources = vec![Vec::new(); self.accepting.len()];
        for (state, row) in self.transitions.chunks(self.alphabet.len()).enumerate() {
            row.chunk_by(u32::eq)
                .filter(|run| run[0] != DEAD)
                .for_each(|run| sources[run[0] as usize].push(state));
        }
        let mut is_live = self.accepting.clone();
        let mut pending: Vec<usize> = (0..is_live.len()).filter(|state| is_live[*state]).collect();
        while let Some(state) = pending.pop() {
            pending.extend(
                sources[state]
                    .iter()
                    .filter(|source| !std::mem::replace(&mut is_live[**source], true)),
            );
        }
        self.transitions
            .iter_mut()
            .filter(|target| !is_live[**target as usize])
            .for_each(|target| *target = DEAD);
    }
}

pub(super) fn determinize(expression: &Expression, states_max: usize) -> Result<Dfa> {
    let mut alphabet = vec![0];
    let mut pending = vec![expression];
    while let Some(expression) = pending.pop() {
        pending.extend(expression.children());
        if let Expression::Class(ranges) = expression {
            alphabet.extend(
                ranges
                    .iter()
                    .flat_map(|(low, high)| [*low, high + 1])
                    .filter(|first| *first <= LETTER_MAX),
            );
        }
    }
    alphabet.sort_unstable();
    alphabet.dedup();
    Nfa {
        alphabet,
        nodes: vec![Node::default()],
        states_max,
        steps: 0,
    }
    .determinize(expression)
}

pub(super) fn too_complex(what: &str) -> Error {
    Error::named(
        "too_complex_to_determinize_exception",
        400,
        format!("Determinizing automaton would require more than {what}."),
    )
}

fn symbol_in(alphabet: &[u32], letter: u32) -> usize {
    alphabet.partition_point(|first| *first <= letter) - 1
}

#[derive(Default)]
struct Node {
    /// The first and last symbol, and the target.
    edges: Vec<(usize, usize, usize)>,
    /// The targets that are reached without input.
    epsilons: Vec<usize>,
    /// Marks the node as seen by one closure.
    visit: usize,
}

struct Nfa {
    alphabet: Vec<u32>,
    nodes: Vec<Node>,
    states_max: usize,
    steps: usize,
}

impl Nfa {
    fn spend(&mut self, steps: usize) -> Result<()> {
        budget::spend(steps);
        self.steps += steps;
        if self.steps > STEPS_MAX {
            Err(too_complex(&format!("{STEPS_MAX} steps")))
        } else {
            Ok(())
        }
    }

    fn add(&mut self, edges: Vec<(usize, usize, usize)>, epsilons: Vec<usize>) -> usize {
        self.steps += edges.len();
        self.nodes.push(Node {
            edges,
            epsilons,
            visit: 0,
        });
        self.nodes.len() - 1
    }

    /// Adds nodes that match `expression` and continue at `next`. Returns their entry.
    fn compile(&mut self, expression: &Expression, next: usize) -> Result<usize> {
        self.spend(NODE_STEPS)?;
        Ok(match expression {
            Expression::Class(ranges) => {
                let edges = ranges.iter().map(|(low, high)| {
                    (
                        symbol_in(&self.alphabet, *low),
                        symbol_in(&self.alphabet, *high),
                        next,
                    )
                });
                self.add(edges.collect(), Vec::new())
            }
            Expression::Sequence(parts) => parts
                .iter()
                .rev()
                .try_fold(next, |next, part| self.compile(part, next))?,
            Expression::Union(parts) => {
                let entries = parts
                    .iter()
                    .map(|part| self.compile(part, next))
                    .collect::<Result<_>>()?;
                self.add(Vec::new(), entries)
            }
            Expression::Repeat(inner, least, None) => {
                let fork = self.add(Vec::new(), vec![next]);
                let last = self.compile(inner, fork)?;
                self.nodes[fork].epsilons.push(last);
                (1..*least).try_fold(if *least == 0 { fork } else { last }, |next, _| {
                    self.compile(inner, next)
                })?
            }
            Expression::Repeat(inner, least, Some(most)) => {
                (0..*most).rev().try_fold(next, |rest, done| {
                    self.compile(inner, rest).map(|entry| {
                        if done < *least {
                            entry
                        } else {
                            self.add(Vec::new(), vec![entry, next])
                        }
                    })
                })?
            }
            Expression::Complement(inner) => {
                let dfa = self.determinize(inner)?;
                let first = self.nodes.len();
                for (row, accepts) in dfa
                    .transitions
                    .chunks(dfa.alphabet.len())
                    .zip(dfa.accepting)
                {
                    let edges = row
                        .iter()
                        .enumerate()
                        .map(|(symbol, target)| (symbol, symbol, first + *target as usize));
                    self.add(
                        edges.collect(),
                        if accepts { Vec::new() } else { vec![next] },
                    );
                }
                first + dfa.start as usize
            }
        })
    }

    /// Returns the epsilon closure of `pending`, keeping only nodes that consume input or accept.
    /// Empties `pending`.
    fn closure(&mut self, pending: &mut Vec<usize>) -> Result<Rc<[usize]>> {
        let visit = self.steps;
        let mut subset = Vec::new();
        while let Some(number) = pending.pop() {
            self.spend(1)?;
            let node = &mut self.nodes[number];
            if std::mem::replace(&mut node.visit, visit) != visit {
                pending.extend(&node.epsilons);
                if number == ACCEPT || !node.edges.is_empty() {
                    subset.push(number);
                }
            }
        }
        subset.sort_unstable();
        Ok(subset.into())
    }

    fn determinize(&mut self, expression: &Expression) -> Result<Dfa> {
        let entry = self.compile(expression, ACCEPT)?;
        let mut subsets = vec![Rc::default(), self.closure(&mut vec![entry])?];
        let mut states: foldhash::HashMap<Rc<[usize]>, u32> =
            subsets.iter().cloned().zip(0..).collect();
        let mut targets = vec![Vec::new(); self.alphabet.len()];
        let mut transitions = Vec::new();
        let mut accepting = Vec::new();
        let mut effort = 0;
        while let Some(subset) = subsets.get(accepting.len()).cloned() {
            // A subset of one node is already deterministic, and adds no effort.
            effort += subset.len().saturating_sub(1);
            if effort > self.states_max.saturating_mul(NODES_PER_STATE) {
                return Err(too_complex(&format!("{} effort", self.states_max)));
            }
            accepting.push(subset.first() == Some(&ACCEPT));
            let edges: Vec<_> = subset
                .iter()
                .flat_map(|node| &self.nodes[*node].edges)
                .copied()
                .collect();
            self.spend(
                targets.len()
                    + edges
                        .iter()
                        .map(|(first, last, _)| last - first)
                        .sum::<usize>(),
            )?;
            for (first, last, target) in edges {
                targets[first..=last]
                    .iter_mut()
                    .for_each(|targets| targets.push(target));
            }
            for targets in &mut targets {
                let add = |subset: &Rc<[usize]>| {
                    subsets.push(Rc::clone(subset));
                    subsets.len() as u32 - 1
                };
                transitions.push(if targets.is_empty() {
                    DEAD
                } else {
                    *states.entry(self.closure(targets)?).or_insert_with_key(add)
                });
            }
        }
        let mut dfa = Dfa {
            alphabet: self.alphabet.clone(),
            transitions,
            accepting,
            start: 1,
            steps: self.steps,
        };
        dfa.prune();
        Ok(dfa)
    }
}
