"""Measures `tandem alter` on a protected pair that takes writes."""
