//! The scoring formulas of the similarities, as their authors published them.
//!
//! Each measures how surprising a term frequency is for a field of this length, given the
//! collection statistics. Where a paper leaves something open, such as the smoothing that avoids a
//! logarithm of zero, Lucene's conventions apply, so that scores match OpenSearch's.

/// A formula with its parameters.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Model {
    /// Robertson and others, *Okapi at TREC-3* (1994):
    /// `idf · f / (f + k1 · (1 - b + b · length / average))`, times `factor`.
    Bm25 {
        /// Controls term frequency saturation.
        k1: f32,
        /// Controls length normalization.
        b: f32,
        /// A constant factor of the score.
        factor: f32,
    },
    /// Amati and van Rijsbergen, *Probabilistic models of information retrieval based on measuring
    /// the divergence from randomness* (2002): the information content of the term frequency under
    /// a random model, times the after effect.
    Dfr {
        /// The model of randomness.
        basic: BasicModel,
        /// The first normalization, of information gain.
        after: AfterEffect,
        /// The length normalization of the term frequency.
        normalization: Normalization,
    },
    /// Clinchant and Gaussier, *Information-based models for ad hoc IR* (2010): `-ln P(F ≥ f)`.
    Ib {
        /// The distribution of term frequencies.
        distribution: Distribution,
        /// The parameter of the distribution.
        lambda: Lambda,
        /// The length normalization of the term frequency.
        normalization: Normalization,
    },
    /// Zhai and Lafferty, *A study of smoothing methods for language models* (2001), with a
    /// Dirichlet prior: `ln(1 + f / (mu · p)) + ln(mu / (length + mu))`, where `p` is the term's
    /// probability in the collection.
    LmDirichlet {
        /// The smoothing parameter, in tokens.
        mu: f32,
    },
    /// The same paper, after Jelinek and Mercer:
    /// `ln(1 + (1 - lambda) · f / length / (lambda · p))`.
    LmJelinekMercer {
        /// The weight of the collection model against the document model.
        lambda: f32,
    },
    /// Kocabaş, Dinçer and Karaoğlan, *A nonparametric term weighting method for information
    /// retrieval based on measuring the divergence from independence* (2014):
    /// `log2(1 + distance(f, e))`, where `e` is the frequency to be expected.
    Dfi(Independence),
}

/// The basic model of randomness in DFR.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum BasicModel {
    /// Bose-Einstein statistics, by their geometric limit.
    G,
    /// Inverse term frequency.
    If,
    /// Inverse document frequency.
    In,
    /// Inverse expected document frequency.
    Ine,
}

/// The after effect in DFR: the information gain of one more occurrence of a term.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum AfterEffect {
    /// The ratio of two Bernoulli processes.
    B,
    /// Laplace's law of succession.
    L,
}

/// How the term frequency is normalized by the field length.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Normalization {
    /// No normalization.
    No,
    /// Assumes a uniform distribution of the term frequency.
    H1 {
        /// The strength of the normalization.
        c: f32,
    },
    /// Assumes that term density falls with the field length.
    H2 {
        /// The strength of the normalization.
        c: f32,
    },
    /// By a Dirichlet prior.
    H3 {
        /// The smoothing parameter, in tokens.
        mu: f32,
    },
    /// By Zipf's law.
    Z {
        /// Its exponent.
        z: f32,
    },
}

/// The distribution of term frequencies in an information-based model.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Distribution {
    /// `ll`
    LogLogistic,
    /// `spl`
    SmoothedPowerLaw,
}

/// How an information-based model estimates the expected frequency of a term.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Lambda {
    /// From the document frequency.
    Documents,
    /// From the total term frequency.
    Occurrences,
}

/// How the distance from the expected frequency is measured.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Independence {
    /// `(f - e) / √e`
    Standardized,
    /// `(f - e) / e`
    Saturated,
    /// `(f - e)² / e`
    ChiSquared,
}

/// The statistics of a term and of its field.
#[derive(Clone, Copy, Debug)]
pub struct WordStatistics {
    /// The number of documents that have the field.
    documents: f64,
    /// The document frequency.
    frequency: f64,
    /// The total term frequency.
    occurrences: f64,
    /// The number of tokens in the field, over all documents.
    tokens: f64,
    /// See [`WordStatistics::idf`].
    rarity: f64,
}

impl WordStatistics {
    /// Takes the field's document count, the document frequency, the total term frequency and the
    /// field's token count.
    pub fn new(documents: u64, frequency: u64, occurrences: u64, tokens: u64) -> Self {
        let documents = documents as f64;
        let frequency = frequency as f64;
        let rarity = (1.0 + ((documents - frequency).max(0.0) + 0.5) / (frequency + 0.5)).ln();
        WordStatistics {
            documents,
            frequency,
            occurrences: (occurrences as f64).max(frequency),
            tokens: tokens as f64,
            rarity,
        }
    }

    /// The IDF of BM25, which is the limit of the score as the term frequency grows.
    pub fn idf(&self) -> f64 {
        self.rarity
    }

    /// The arguments of [`WordStatistics::new`].
    pub fn counts(&self) -> [i64; 4] {
        [
            self.documents,
            self.frequency,
            self.occurrences,
            self.tokens,
        ]
        .map(|count| count as i64)
    }

    fn average_length(&self) -> f64 {
        self.tokens / self.documents
    }

    /// The probability of the term in the collection.
    fn share(&self) -> f64 {
        (self.occurrences + 1.0) / (self.tokens + 1.0)
    }
}

impl Model {
    /// The default similarity.
    pub const DEFAULT: Model = Model::bm25(1.2, 0.75);

    /// `BM25`
    pub const fn bm25(k1: f32, b: f32) -> Model {
        Model::Bm25 { k1, b, factor: 1.0 }
    }

    /// `LegacyBM25`, which has the constant factor `k1 + 1`. The factor does not affect the
    /// ranking.
    pub const fn legacy_bm25(k1: f32, b: f32) -> Model {
        Model::Bm25 {
            k1,
            b,
            factor: k1 + 1.0,
        }
    }

    /// Whether it needs the total term frequency.
    pub fn needs_occurrences(&self) -> bool {
        !matches!(self, Model::Bm25 { .. })
    }

    /// Scores a term that occurs `frequency` times in a field of `length` tokens.
    pub fn score(&self, word: &WordStatistics, frequency: f64, length: f64) -> f64 {
        match *self {
            Model::Bm25 { k1, b, factor } => {
                let k1 = f64::from(k1);
                let b = f64::from(b);
                let damping = k1 * (1.0 - b + b * length / word.average_length());
                f64::from(factor) * word.rarity * frequency / (frequency + damping)
            }
            Model::Dfr {
                basic,
                after,
                normalization,
            } => {
                basic.score(word, normalization.frequency(word, frequency, length))
                    * after.gain(word)
            }
            Model::Ib {
                distribution,
                lambda,
                normalization,
            } => distribution.score(
                normalization.frequency(word, frequency, length),
                lambda.of(word),
            ),
            Model::LmDirichlet { mu } => {
                let mu = f64::from(mu);
                ((1.0 + frequency / (mu * word.share())).ln() + (mu / (length + mu)).ln()).max(0.0)
            }
            Model::LmJelinekMercer { lambda } => {
                let lambda = f64::from(lambda);
                (1.0 + (1.0 - lambda) * frequency / length / (lambda * word.share())).ln()
            }
            Model::Dfi(independence) => independence.score(frequency, word.share() * length),
        }
    }
}

impl BasicModel {
    /// The information content of a frequency, divided by `1 + frequency`, which is the factor that
    /// all after effects share.
    fn score(self, word: &WordStatistics, frequency: f64) -> f64 {
        let documents = word.documents;
        let occurrences = word.occurrences;
        let by_texts = |texts: f64| ((documents + 1.0) / (texts + 0.5)).log2();
        let each = match self {
            BasicModel::G => {
                let part = (occurrences + 1.0) / (documents + occurrences + 1.0);
                let once = (part + 1.0).log2();
                let each = ((1.0 + part) / part).log2();
                return (once + each * frequency) / (1.0 + frequency);
            }
            BasicModel::If => (1.0 + (documents + 1.0) / (occurrences + 0.5)).log2(),
            BasicModel::In => by_texts(word.frequency),
            BasicModel::Ine => {
                by_texts(documents * (1.0 - ((documents - 1.0) / documents).powf(occurrences)))
            }
        };
        each * frequency / (1.0 + frequency)
    }
}

impl AfterEffect {
    fn gain(self, word: &WordStatistics) -> f64 {
        match self {
            AfterEffect::B => (word.occurrences + 2.0) / (word.frequency + 1.0),
            AfterEffect::L => 1.0,
        }
    }
}

impl Normalization {
    fn frequency(self, word: &WordStatistics, frequency: f64, length: f64) -> f64 {
        let brevity = word.average_length() / length;
        match self {
            Normalization::No => frequency,
            Normalization::H1 { c } => frequency * f64::from(c) * brevity,
            Normalization::H2 { c } => frequency * (1.0 + f64::from(c) * brevity).log2(),
            Normalization::H3 { mu } => {
                (frequency + f64::from(mu) * word.share()) / (length + f64::from(mu))
                    * f64::from(mu)
            }
            Normalization::Z { z } => frequency * brevity.powf(f64::from(z)),
        }
    }
}

impl Lambda {
    fn of(self, word: &WordStatistics) -> f64 {
        let count = match self {
            Lambda::Documents => word.frequency,
            Lambda::Occurrences => word.occurrences,
        };
        match (count + 1.0) / (word.documents + 1.0) {
            // The formulas are not defined at 1.
            1.0 => f64::from(1.0_f32.next_down()),
            lambda => lambda,
        }
    }
}

impl Distribution {
    fn score(self, frequency: f64, lambda: f64) -> f64 {
        match self {
            Distribution::LogLogistic => -(lambda / (frequency + lambda)).ln(),
            Distribution::SmoothedPowerLaw => {
                let power = lambda.powf(frequency / (frequency + 1.0));
                -((power - lambda) / (1.0 - lambda)).ln()
            }
        }
    }
}

impl Independence {
    fn score(self, frequency: f64, expected: f64) -> f64 {
        let more = frequency - expected;
        if more <= 0.0 {
            return 0.0;
        }
        let distance = match self {
            Independence::Standardized => more / expected.sqrt(),
            Independence::Saturated => more / expected,
            Independence::ChiSquared => more * more / expected,
        };
        (distance + 1.0).log2()
    }
}
