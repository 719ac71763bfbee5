//! Decides what the marks in the numbers of a column mean, and in which order its dates are.

use super::dates::Order;
use super::numbers::DecimalMark;
use super::survey::Survey;
use super::tally::{Count, Tally};
use super::{Question, shown};

/// With this many numbers such as `1.234` beside smaller whole ones, and no other fraction, the mark groups thousands.
const GROUPED_MIN: u64 = 5;

/// The ways of reading that fit the most values.
fn fitting<T, const N: usize>(ways: [T; N], counts: [Count; N]) -> impl Iterator<Item = T> {
    let most = counts.into_iter().max();
    ways.into_iter().zip(counts).filter(move |(_, count)| Some(*count) == most).map(|(way, _)| way)
}

/// The one item that all are equal to.
fn only<T: PartialEq>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|first| items.all(|item| item == *first))
}

/// What the columns that can be read in one way only say about the others.
#[derive(Clone, Copy)]
pub(crate) struct Evidence {
    mark: Option<DecimalMark>,
    order: Option<Order>,
}

impl Evidence {
    pub(crate) fn of(surveys: &[Survey]) -> Self {
        let tallies = || surveys.iter().flat_map(|survey| survey.fields.values());
        let numbers = tallies().filter(|tally| tally.numbers.contains(&tally.values) && tally.code.is_none() && tally.addresses.0 == 0);
        let dates = tallies().filter(|tally| tally.orders.contains(&tally.values) && tally.doubtful_dates.0 == 0);
        Evidence {
            mark: only(numbers.filter_map(|tally| only(fitting(DecimalMark::ALL, tally.numbers)))),
            order: only(dates.filter_map(|tally| only(fitting(Order::ALL, tally.orders)))),
        }
    }

    pub(crate) fn or(self, other: Self) -> Self {
        Evidence { mark: self.mark.or(other.mark), order: self.order.or(other.order) }
    }
}

/// A field in one file.
pub(crate) struct Column<'a> {
    pub(crate) survey: &'a Survey,
    pub(crate) name: &'a str,
    pub(crate) tally: &'a Tally,
    pub(crate) evidence: Evidence,
    /// What the user has said.
    pub(crate) given_mark: Option<DecimalMark>,
    pub(crate) given_format: Option<&'a str>,
}

impl Column<'_> {
    fn question<V: ToString>(&self, what: &str, choices: impl IntoIterator<Item = (&'static str, V)>) -> Question {
        let text = [("type", format!("{}=text", self.name))];
        let choices = choices.into_iter().map(|(option, value)| (option, value.to_string())).chain(text);
        Question::new(format!("{}: {} has {what}", self.survey.name, shown(self.name)), choices)
    }

    /// The mark that its ambiguous numbers have.
    pub(crate) fn written_mark(&self) -> DecimalMark {
        DecimalMark::ALL[usize::from(self.tally.ambiguous[1] > self.tally.ambiguous[0])]
    }

    /// Returns the likeliest decimal mark, with a question unless it is certain.
    pub(crate) fn mark(&self) -> (DecimalMark, Option<Question>) {
        let (tally, written) = (self.tally, self.written_mark());
        // The numbers of a sheet are written with the mark that is given for all fields.
        let of_sheet = Some(DecimalMark::Point).filter(|_| self.survey.reader.is_workbook() && tally.ambiguous[1].0 == 0);
        let known = self.given_mark.or(of_sheet).or_else(|| only(fitting(DecimalMark::ALL, tally.numbers)));
        let (None, Some(example)) = (known, &tally.ambiguous_number) else { return (known.unwrap_or(DecimalMark::Point), None) };
        let neighbours = self.evidence.mark;
        // Where the comma is the decimal mark, it rarely separates cells.
        let has_commas = self.survey.reader.delimiter() == Some(b',');
        let is_mixed = tally.has_small_numbers && tally.ambiguous[written as usize].0 >= GROUPED_MIN;
        let certain = match (written, neighbours) {
            _ if tally.ambiguous.iter().all(|count| count.0 > 0) => None,
            _ if neighbours == Some(written) => Some(written),

            (DecimalMark::Point, None) if has_commas && tally.currency != Some('€') => Some(written),
            (DecimalMark::Comma, Some(other)) if has_commas => Some(other),
            (DecimalMark::Comma, None) if has_commas && (tally.has_small_numbers || tally.currency.is_some_and(|sign| sign != '€')) => {
                Some(written.other())
            }
            // Other columns may come from another program, as coordinates often do, so they do not decide alone.
            (_, Some(other)) if is_mixed || tally.currency.is_some() => Some(other),
            _ => None,
        };
        let question = certain.is_none().then(|| {
            let field = if neighbours.is_some() { format!("{}=", self.name) } else { String::new() };
            let choices = DecimalMark::ALL.map(|mark| ("decimal", format!("{field}{}", mark.word())));
            self.question(&format!("{example}, whose mark may begin a fraction or group thousands"), choices)
        });
        (certain.unwrap_or(if has_commas { DecimalMark::Point } else { written }), question)
    }

    pub(crate) fn order(&self) -> Result<Order, Question> {
        if let Some(format) = self.given_format {
            return Ok(Order::of_format(format).unwrap_or(Order::Year));
        }
        let tally = self.tally;
        let fit: Vec<Order> = Order::ALL.into_iter().filter(|order| tally.orders[*order as usize] == tally.dates).collect();
        let choices = |orders: &[Order]| orders.iter().map(|order| ("date-format", order.format())).collect::<Vec<_>>();
        match (fit.as_slice(), &tally.ambiguous_date) {
            ([order], _) | ([order, ..], None) => Ok(*order),
            ([], _) => Err(self.question("dates with the day first and dates with the month first", choices(&Order::ALL[..2]))),
            (_, Some(example)) => {
                let known = match self.evidence.order {
                    None | Some(Order::Day) if tally.dotted_dates == tally.dates => Some(Order::Day),
                    order => order.filter(|order| fit.contains(order) && tally.dotted_dates.0 == 0),
                };
                known.ok_or_else(|| self.question(&format!("the ambiguous date {example}"), choices(&fit)))
            }
        }
    }
}
