"""Tests of pgha/postgres/."""
