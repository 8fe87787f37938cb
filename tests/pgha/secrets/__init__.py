"""Tests of pgha/secrets/."""
