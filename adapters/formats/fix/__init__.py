"""The FIX tag=value format, validated against a data dictionary and the rules of allocation messages."""
