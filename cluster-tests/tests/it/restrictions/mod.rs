//! restrictions.
