"""The figures of the archive, each against its limit."""
