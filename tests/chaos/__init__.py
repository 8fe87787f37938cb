"""Faults, load and invariants."""
