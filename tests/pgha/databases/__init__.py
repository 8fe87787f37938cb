"""Tests of pgha/databases/."""
