"""matching/9: the engine, with the features that `engine/features.py` lists for this version."""
