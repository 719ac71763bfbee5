"""Measures loads and merges of one shard that is larger than its node's memory."""
