"""Tests of pgha/model/databases/."""
