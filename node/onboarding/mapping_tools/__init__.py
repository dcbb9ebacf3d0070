"""Tools for mapping authors: draft a mapping from a sample, try it, check it and test its examples."""
