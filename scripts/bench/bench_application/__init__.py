"""The benchmark of application search. `__main__` describes it."""
