"""matching/10: the code of matching/6, with the features that `v6/features.py` lists for this version."""
