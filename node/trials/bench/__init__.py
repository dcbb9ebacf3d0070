"""Benchmarks of a whole node, and of its ledger, matching, diagnosis, parsers, API and page.

`runner` is the entry point. Nothing is imported here, so that a measured process loads only what it measures.
"""
