"""Other people's programs against a secured pair: see scripts/check/programs.sh."""
