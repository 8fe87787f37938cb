"""Tests of pgha/deploy/."""
