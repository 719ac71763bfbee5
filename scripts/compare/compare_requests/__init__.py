"""Compares the answers of two servers to requests that other people wrote. See `__main__.py`."""
