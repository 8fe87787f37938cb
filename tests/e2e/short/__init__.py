"""One short way through every procedure: the end-to-end tests of `make test`."""
