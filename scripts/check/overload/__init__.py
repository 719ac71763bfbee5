"""Checks that overload and rolling restarts cause no failover."""
