"""The canonical JSON format, which needs no mapping."""
