"""The end-to-end tests that every change passes: `make journey` and `make short`."""
