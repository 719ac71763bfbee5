"""Finds requests that OpenSearch accepts and Tandem refuses."""
