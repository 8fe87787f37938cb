"""Tests of pgha/model/postgres/."""
