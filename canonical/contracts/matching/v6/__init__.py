"""matching/6, a draft."""
