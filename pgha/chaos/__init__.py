"""Faults, client load and invariants, for drills, tests and benchmarks."""
