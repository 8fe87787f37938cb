"""Tests of pgha/systems/."""
