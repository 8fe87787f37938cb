"""Tests of pgha/agents/."""
