"""Checks of the archive from the outside: its model test, and trials of its promises."""
