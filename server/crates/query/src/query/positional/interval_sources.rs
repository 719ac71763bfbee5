//! Combines sources of minimal intervals.
//!
//! A disjunction of `big` and `big bad` yields only `big`, which a following `wolf` is not adjacent
//! to. So operators that depend on the extent of an interval are applied to each alternative
//! separately, in the same places as in Lucene.

use super::relation::Relation;
use super::source::{Operator, Source};
use tandem_common::{Error, Result};

/// How many operators a source may have once its alternatives are multiplied out.
const SIZE_MAX: usize = 16_384;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Mode {
    Ordered,
    #[default]
    Unordered,
    UnorderedNoOverlap,
}

impl Mode {
    pub(super) fn parse(name: &str) -> Result<Mode> {
        match name.to_lowercase().as_str() {
            "ordered" => Ok(Mode::Ordered),
            "unordered" => Ok(Mode::Unordered),
            "unordered_no_overlap" => Ok(Mode::UnorderedNoOverlap),
            _ => Err(Error::illegal_argument(format!(
                "no mode can be parsed from ordinal {name}"
            ))),
        }
    }
}

pub(super) fn check_size(size: usize) -> Result<()> {
    if size > SIZE_MAX {
        Err(Error::illegal_argument("Too many disjunctions to expand"))
    } else {
        Ok(())
    }
}

pub(super) fn any_of(sources: impl IntoIterator<Item = Source>) -> Source {
    let mut distinct = Vec::new();
    for source in sources.into_iter().flat_map(|source| {
        if source.operator == Operator::AnyOf {
            source.inputs
        } else {
            vec![source]
        }
    }) {
        if !distinct.contains(&source) {
            distinct.push(source);
        }
    }
    if distinct.len() == 1 {
        distinct.remove(0)
    } else {
        Operator::AnyOf.of(distinct)
    }
}

pub(super) fn all_of(
    mut sources: Vec<Source>,
    mode: Mode,
    gaps_max: Option<i64>,
) -> Result<Source> {
    match mode {
        _ if sources.len() < 2 => Ok(sources.pop().unwrap_or_else(|| Operator::Block.of([]))),
        Mode::Ordered if gaps_max == Some(0) => {
            distribute(&Operator::Block.of(sources), |_| true).map(any_of)
        }
        Mode::Ordered => limit_gaps(conjunction(Operator::Ordered, sources), gaps_max),
        Mode::Unordered => limit_gaps(conjunction(Operator::Unordered, sources), gaps_max),
        Mode::UnorderedNoOverlap => {
            let first = sources.remove(0);
            sources.into_iter().try_fold(first, |before, next| {
                check_size(2 * (before.size() + next.size()))?;
                let orders = [vec![before.clone(), next.clone()], vec![next, before]];
                limit_gaps(
                    any_of(orders.map(|pair| conjunction(Operator::Ordered, pair))),
                    gaps_max,
                )
            })
        }
    }
}

pub(super) fn related(source: Source, relation: Relation, other: Source) -> Result<Source> {
    let whole = Operator::Related(relation).of([source, other]);
    match relation {
        Relation::Containing | Relation::NotContaining => {
            distribute(&whole, |input| input == 0).map(any_of)
        }
        Relation::ContainedBy | Relation::NotContainedBy => {
            distribute(&whole, |input| input == 1).map(any_of)
        }
        _ => Ok(whole),
    }
}

/// Builds a conjunction in which equal sources must match different occurrences.
fn conjunction(operator: Operator, sources: Vec<Source>) -> Source {
    let mut counted: Vec<(Source, usize)> = Vec::new();
    let reach = if operator == Operator::Ordered {
        1
    } else {
        usize::MAX
    };
    for source in sources {
        match counted
            .iter_mut()
            .rev()
            .take(reach)
            .find(|(known, _)| *known == source)
        {
            Some((_, times)) => *times += 1,
            None => counted.push((source, 1)),
        }
    }
    let repeated = |(source, times)| {
        if times == 1 {
            source
        } else {
            Operator::Repeated(times).of([source])
        }
    };
    let mut inputs: Vec<Source> = counted.into_iter().map(repeated).collect();
    if inputs.len() == 1 {
        inputs.remove(0)
    } else {
        operator.of(inputs)
    }
}

fn limit_gaps(source: Source, gaps_max: Option<i64>) -> Result<Source> {
    let Some(gaps) = gaps_max else {
        return Ok(source);
    };
    Ok(any_of(alternatives(&source)?.into_iter().map(
        |alternative| Operator::MaxGaps(gaps).of([alternative]),
    )))
}

fn alternatives(source: &Source) -> Result<Vec<Source>> {
    match source.operator {
        Operator::AnyOf => Ok(source.inputs.clone()),
        Operator::Ordered | Operator::Unordered | Operator::Related(Relation::Overlapping) => {
            distribute(source, |_| true)
        }
        Operator::Related(Relation::Containing) => distribute(source, |input| input == 0),
        _ => Ok(vec![source.clone()]),
    }
}

/// Returns a copy of `source` for each combination of the alternatives of the inputs that are
/// `chosen`.
fn distribute(source: &Source, chosen: fn(usize) -> bool) -> Result<Vec<Source>> {
    let mut copies = vec![source.operator.clone().of([])];
    let mut size = 1;
    for (number, input) in source.inputs.iter().enumerate() {
        let choices = if chosen(number) {
            alternatives(input)?
        } else {
            vec![input.clone()]
        };
        // One single-term interval cannot hide another, so these stay in one disjunction.
        let (single, mut choices): (Vec<_>, Vec<_>) = choices
            .into_iter()
            .partition(|choice| choice.least_length() == 1);
        if !single.is_empty() {
            choices.push(any_of(single));
        }
        size =
            size * choices.len() + copies.len() * choices.iter().map(Source::size).sum::<usize>();
        check_size(size)?;
        copies = copies
            .into_iter()
            .flat_map(|copy| std::iter::repeat_n(copy, choices.len()))
            .collect();
        copies
            .iter_mut()
            .zip(choices.iter().cycle())
            .for_each(|(copy, choice)| copy.inputs.push(choice.clone()));
    }
    Ok(copies)
}
