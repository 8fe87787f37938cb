"""Tests of pgha/model/inventory/."""
