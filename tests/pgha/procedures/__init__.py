"""Tests of pgha/procedures/."""
