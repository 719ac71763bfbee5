//! Chooses the vector format of a new index.

use tandem_common::settings::catalogue::INDEX_KNN;
use tandem_state::command::CreateIndex;

/// Gives compact vectors to an index that is meant for vectors and begins without segments.
pub fn choose(index: &mut CreateIndex) {
    if INDEX_KNN.get(&index.settings) || index.mapping.has_vectors() {
        index.mapping = std::mem::take(&mut index.mapping).with_compact_vectors(true);
    }
}
