"""The benchmark of vector search. `__main__` describes it."""
