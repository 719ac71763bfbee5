//! The decisions of the writer.
