"""Measures what each kind of fault costs an application on a protected pair."""
