"""Tests of pgha/model/deploy/."""
