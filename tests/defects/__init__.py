"""Quiet defects of everything that pgha's services on a member depend on."""
