"""Follows a real OpenSearch through faults, measures that, and migrates an application from it and back."""
