"""Tests of pgha/model/secrets/."""
