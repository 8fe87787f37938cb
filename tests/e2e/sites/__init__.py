"""A second site, as docs/sites.md describes it: `make test-sites`."""
