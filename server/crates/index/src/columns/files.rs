//! The files of a segment, held open. A merge deletes them while older searchers still have the
//! segment.

use crate::vectors;
use tantivy::SegmentReader;
use tantivy::directory::FileSlice;
use tantivy::directory::error::OpenReadError;
use tantivy::index::SegmentComponent;

/// The extensions of the files that every segment has.
const EXTENSIONS: [&str; 6] = ["idx", "pos", "term", "store", "fast", "fieldnorm"];

/// The files by their extensions, without the deletions.
#[derive(Clone, Default)]
pub struct SegmentFiles(Vec<(&'static str, Result<FileSlice, OpenReadError>)>);

impl SegmentFiles {
    /// The reader has these files mapped already, except those of vectors, so this does not go to
    /// the disk.
    pub(super) fn of(segment: &SegmentReader) -> Self {
        let has_vectors = !segment.index().custom_plugins().is_empty();
        let vector_extensions: &[&str] = if has_vectors {
            &vectors::EXTENSIONS
        } else {
            &[]
        };
        let extensions = EXTENSIONS
            .into_iter()
            .chain(vector_extensions.iter().copied());
        SegmentFiles(
            extensions
                .map(|extension| {
                    (
                        extension,
                        segment.open_read(SegmentComponent::Custom(extension.to_owned())),
                    )
                })
                .collect(),
        )
    }

    /// False if a file could not be opened, for example because a merge deleted the segment in the
    /// moment after it was read.
    pub(crate) fn is_complete(&self) -> bool {
        self.0.iter().all(|(extension, file)| match file {
            Ok(_) => true,
            Err(error) => {
                matches!(error, OpenReadError::FileDoesNotExist(_))
                    && !EXTENSIONS.contains(extension)
            }
        })
    }

    pub fn open(&self, extension: &str) -> Result<FileSlice, OpenReadError> {
        let found = self.0.iter().find(|(known, _)| *known == extension);
        found.map_or_else(
            || Err(OpenReadError::FileDoesNotExist(extension.into())),
            |(_, file)| file.clone(),
        )
    }

    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &FileSlice)> {
        self.0
            .iter()
            .filter_map(|(extension, file)| Some((*extension, file.as_ref().ok()?)))
    }
}
