"""Tests of pgha/inventory/."""
