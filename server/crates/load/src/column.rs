//! Decides what the marks in the numbers of a column mean, and in which order its dates are.

use super::date_style::Style;
use super::dates::Order;
use super::metadata::INDEX;
use super::numbers::DecimalMark;
use super::survey::Survey;
use super::tally::{Count, Tally};
use super::{Question, names, shown};

/// The ways of reading that fit the most values.
fn fitting<T, const N: usize>(ways: [T; N], counts: [Count; N]) -> impl Iterator<Item = T> {
    let most = counts.into_iter().max();
    ways.into_iter()
        .zip(counts)
        .filter(move |(_, count)| Some(*count) == most)
        .map(|(way, _)| way)
}

/// The one item that all are equal to.
fn only<T: PartialEq>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items
        .next()
        .filter(|first| items.all(|item| item == *first))
}

/// What the columns that can be read in one way only say about the others.
#[derive(Clone, Copy)]
pub(crate) struct Evidence {
    mark: Option<DecimalMark>,
    /// With the way in which the dates that show it are written.
    order: Option<(Order, Style)>,
}

impl Evidence {
    pub(crate) fn of(surveys: &[Survey]) -> Self {
        let tallies = || surveys.iter().flat_map(|survey| survey.fields.values());
        let numbers = tallies().filter(|tally| {
            tally.numbers.contains(&tally.values)
                && tally.code.is_none()
                && tally.section.is_none()
                && tally.addresses.0 == 0
        });
        let dates = tallies().filter(|tally| {
            tally.orders.contains(&tally.values)
                && tally.doubtful_dates.0 == 0
                && tally.unusual_year.is_none()
        });
        let proofs: Vec<(Order, &Tally)> = dates
            .filter_map(|tally| Some((only(tally.fitting_orders().into_iter())?, tally)))
            .collect();
        let style = proofs.iter().fold(Style::default(), |style, (_, tally)| {
            style.with(tally.telling_style).with(tally.ambiguous_style)
        });
        Evidence {
            mark: only(numbers.filter_map(|tally| only(fitting(DecimalMark::ALL, tally.numbers)))),
            order: only(proofs.iter().map(|(order, _)| *order)).map(|order| (order, style)),
        }
    }

    pub(crate) fn or(self, other: Self) -> Self {
        Evidence {
            mark: self.mark.or(other.mark),
            order: self.order.or(other.order),
        }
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
    pub(crate) fn question<V: ToString>(
        &self,
        what: &str,
        choices: impl IntoIterator<Item = (&'static str, V)>,
    ) -> Question {
        let text = [("type", format!("{}=text", self.name))];
        let choices = choices
            .into_iter()
            .map(|(option, value)| (option, value.to_string()))
            .chain(text);
        Question::new(
            format!("{}: {} has {what}", self.survey.name, shown(self.name)),
            choices,
        )
    }

    /// The mark that its ambiguous numbers have.
    fn written_mark(&self) -> DecimalMark {
        DecimalMark::ALL[usize::from(self.tally.ambiguous[1] > self.tally.ambiguous[0])]
    }

    /// Where the comma is the decimal mark, it rarely separates cells. That makes a reading likely,
    /// and not certain.
    pub(crate) fn has_commas(&self) -> bool {
        self.survey.reader.delimiter() == Some(b',')
    }

    /// Returns the likeliest decimal mark, with a question unless it is certain. A name never makes
    /// it certain: a temperature may be `2,700`, and `lat` a latency.
    pub(crate) fn mark(&self) -> (DecimalMark, Option<Question>) {
        let tally = self.tally;
        let written = self.written_mark();
        let is_sheet = self.survey.reader.is_workbook();
        // The numbers of a sheet are written with the mark that is given for all fields, which says
        // nothing about its texts.
        let of_sheet = (is_sheet && tally.sheet_text.is_none()).then_some(DecimalMark::Point);
        let proven = if !is_sheet || tally.ambiguous_number.is_none() {
            only(fitting(DecimalMark::ALL, tally.numbers))
        } else {
            None
        };
        let known = self.given_mark.or(of_sheet).or(proven);
        let (None, Some(example)) = (known, &tally.ambiguous_number) else {
            return (known.unwrap_or(DecimalMark::Point), None);
        };
        let neighbours = if is_sheet { None } else { self.evidence.mark };
        let is_of_dashboards = self.survey.fields.contains_key(INDEX);
        let has_semicolons = self.survey.reader.delimiter() == Some(b';');
        let is_english = (self.has_commas() && neighbours.is_some())
            || (!has_semicolons
                && (is_of_dashboards || tally.currency.is_some_and(|sign| sign != '€')));
        // `850` beside `1.200` looks like thousands, whatever the other columns have. So does a
        // point between semicolons.
        let has_small_wholes =
            tally.numbers[0] > tally.ambiguous[0] + tally.ambiguous[1] && !tally.has_ungrouped;
        let may_be_grouped = has_small_wholes || (has_semicolons && written == DecimalMark::Point);
        let certain = match written {
            _ if tally.ambiguous.iter().all(|count| count.0 > 0) => None,
            _ if neighbours == Some(written) && may_be_grouped => None,
            _ if neighbours == Some(written) => Some(written),
            DecimalMark::Comma if is_english => Some(DecimalMark::Point),
            // A decimal comma elsewhere does not make a point group thousands: coordinates and the
            // like come from other programs.
            _ => None,
        };
        let question = certain.is_none().then(|| {
            let field = if neighbours.is_some() {
                format!("{}=", self.name)
            } else {
                String::new()
            };
            let choices =
                DecimalMark::ALL.map(|mark| ("decimal", format!("{field}{}", mark.word())));
            self.question(
                &format!("{example}, whose mark may begin a fraction or group thousands"),
                choices,
            )
        });
        let suggests_point = self.has_commas() || neighbours == Some(DecimalMark::Point);
        let likeliest = if suggests_point && !names::is_coordinate(self.name) {
            DecimalMark::Point
        } else {
            written
        };
        (certain.unwrap_or(likeliest), question)
    }

    /// The decimal mark with which its ambiguous numbers are whole.
    pub(crate) fn mark_of_whole_numbers(&self) -> DecimalMark {
        self.written_mark().other()
    }

    /// Whether its dates are like `24/03/05`: the day is likely to come first, but the year may.
    pub(crate) fn may_begin_with_year(&self) -> bool {
        self.tally.slashed[0] != 0 && self.tally.fitting_orders() == [Order::Day, Order::Year]
    }

    /// Returns a doubt if its dates have dots, but seem to begin with the year.
    pub(crate) fn reversed_dots(&self) -> Option<Question> {
        if self.given_format.is_some() || !self.tally.has_reversed_dots() {
            return None;
        }
        let first = self.tally.first.as_ref()?;
        let choices = ["yy.MM.dd", "dd.MM.yy"]
            .map(|format| ("date-format", format!("{}={format}", self.name)));
        Some(self.question(
            &format!("{first}, which may begin with the year or the day"),
            choices,
        ))
    }

    /// Returns a date whose year of two digits may well be of another century than it is taken for.
    pub(crate) fn doubtful_century(&self, order: Order) -> Option<&str> {
        let years = if names::is_birth(self.name) {
            &self.tally.recent_year
        } else {
            &self.tally.distant_year
        };
        years[order as usize].as_deref()
    }

    /// Whether its own dates leave their order open.
    fn has_open_order(&self) -> bool {
        self.tally.ambiguous_date.is_some() && self.tally.fitting_orders().len() > 1
    }

    /// The order that its own dates show, or the user has given.
    pub(crate) fn proven_order(&self) -> Option<Order> {
        if self.has_open_order() && self.given_format.is_none() {
            return None;
        }
        self.order().ok()
    }

    /// The order that only the dates of another column or file show.
    pub(crate) fn borrowed_order(&self) -> Option<Order> {
        if !self.has_open_order() || self.given_format.is_some() || self.tally.dotted_dates.0 != 0 {
            return None;
        }
        self.order().ok()
    }

    /// Returns a doubt if its order is borrowed.
    pub(crate) fn borrowed_order_doubt(&self) -> Option<Question> {
        let example = self
            .borrowed_order()
            .and(self.tally.ambiguous_date.as_ref())?;
        let choices = self
            .tally
            .fitting_orders()
            .into_iter()
            .map(|order| ("date-format", format!("{}={}", self.name, order.format())));
        let file = &self.survey.name;
        let name = shown(self.name);
        Some(Question::new(
            format!(
                "{file}: the order of {example} in {name} is settled by only another column or file"
            ),
            choices,
        ))
    }

    pub(crate) fn order(&self) -> Result<Order, Question> {
        if let Some(format) = self.given_format {
            return Ok(Order::of_format(format).unwrap_or(Order::Year));
        }
        let tally = self.tally;
        let fit = tally.fitting_orders();
        let choices = |orders: &[Order]| {
            orders
                .iter()
                .map(|order| ("date-format", order.format()))
                .collect::<Vec<_>>()
        };
        match (fit.as_slice(), &tally.ambiguous_date) {
            ([Order::Day | Order::Month], Some(example))
                if !tally.telling_style.marks().covers(tally.ambiguous_style) =>
            {
                Err(self.question(
                    &format!("the ambiguous date {example}, among dates with other marks"),
                    choices(&Order::ALL[..2]),
                ))
            }
            ([order], _) | ([order, ..], None) => Ok(*order),
            ([], _) => Err(self.question(
                "dates with the day first and dates with the month first",
                choices(&Order::ALL[..2]),
            )),
            (_, Some(example)) => {
                let known = match self.evidence.order {
                    None | Some((Order::Day, _)) if tally.dotted_dates == tally.dates => {
                        Some(Order::Day)
                    }
                    Some((order, style))
                        if fit.contains(&order)
                            && tally.dotted_dates.0 == 0
                            && style.covers(tally.ambiguous_style) =>
                    {
                        Some(order)
                    }
                    _ => None,
                };
                known.ok_or_else(|| {
                    self.question(&format!("the ambiguous date {example}"), choices(&fit))
                })
            }
        }
    }
}
