//! Parses the options of the `phrase` suggester.

use super::collate::Collate;
use super::generator::GeneratorOptions;
use super::language_model::Smoothing;
use super::request::{Common, at_least, float, unsupported};
use super::spelling::TOKENS_MAX;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result};

#[derive(Clone, Debug)]
pub(super) struct PhraseOptions {
    pub(super) gram_size: Option<usize>,
    /// `real_word_error_likelihood`, which despite its name is the likelihood that a term is meant
    /// as it was typed.
    pub(super) likelihood: f32,
    pub(super) confidence: f32,
    /// A number of terms or, below 1, a share of them.
    pub(super) max_errors: f32,
    pub(super) separator: String,
    pub(super) force_unigrams: bool,
    pub(super) token_limit: usize,
    pub(super) generators: Vec<GeneratorOptions>,
    pub(super) smoothing: Smoothing,
    /// The tags of `highlight`.
    pub(super) tags: Option<(String, String)>,
    pub(super) collate: Option<Collate>,
}

impl PhraseOptions {
    pub(super) fn read(body: &Node<'_>, common: &mut Common) -> Result<Self> {
        let mut options = PhraseOptions {
            gram_size: None,
            likelihood: 0.95,
            confidence: 1.0,
            max_errors: 0.5,
            separator: " ".to_owned(),
            force_unigrams: true,
            token_limit: 10,
            generators: Vec::new(),
            smoothing: Smoothing::default(),
            tags: None,
            collate: None,
        };
        for field in ObjectField::all("phrase", body)? {
            if !common.take(field)? {
                options.take(field)?;
            }
        }
        if options.generators.is_empty() {
            options
                .generators
                .push(GeneratorOptions::of_field(&common.field));
        }
        Ok(options)
    }

    fn take(&mut self, field: ObjectField<'_>) -> Result<()> {
        match field.key {
            "gram_size" => self.gram_size = Some(at_least(1, field, "gramSize must be >= 1")?),
            "real_word_error_likelihood" => {
                self.likelihood = float(
                    field,
                    |it| it > 0.0,
                    "real_word_error_likelihood must be > 0.0",
                )?
            }
            "confidence" => {
                self.confidence = float(field, |it| it >= 0.0, "confidence must be >= 0.0")?
            }
            "max_errors" => {
                self.max_errors = float(field, |it| it > 0.0, "max_error must be > 0.0")?
            }
            "separator" => self.separator = field.text()?.to_owned(),
            "force_unigrams" => self.force_unigrams = field.flag()?,
            "token_limit" => {
                self.token_limit = at_least(1, field, "token_limit must be >= 1")?.min(TOKENS_MAX)
            }
            "direct_generator" if field.node.is_array() => {
                self.generators = field
                    .node
                    .items()
                    .map(|item| GeneratorOptions::read(item?))
                    .collect::<Result<_>>()?;
            }
            "smoothing" => self.smoothing = Smoothing::read(field.node)?,
            "highlight" => self.tags = read_tags(field.node)?,
            "collate" => self.collate = Collate::read(field.node)?,
            _ => return Err(unsupported("[phrase]", field)),
        }
        Ok(())
    }
}

fn read_tags(node: &Node<'_>) -> Result<Option<(String, String)>> {
    let mut pre = None;
    let mut post = None;
    for field in ObjectField::all("highlight", node)? {
        match field.key {
            "pre_tag" => pre = Some(field.text()?.to_owned()),
            "post_tag" => post = Some(field.text()?.to_owned()),
            _ => return Err(unsupported("[phrase][highlight]", field)),
        }
    }
    if pre.is_some() != post.is_some() {
        return Err(Error::illegal_argument(
            "Pre and post tag must both be null or both not be null.",
        ));
    }
    Ok(pre.zip(post))
}
