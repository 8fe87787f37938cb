"""Tests of pgha/model/systems/."""
