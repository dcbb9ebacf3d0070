"""Draft a new client's file and mappings from a sample, and try the sample with them."""
