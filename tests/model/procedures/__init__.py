"""Tests of pgha/model/procedures/."""
