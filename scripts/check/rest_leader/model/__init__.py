"""A migration under seeded writes, administration and faults, compared with a cluster that never moves."""
