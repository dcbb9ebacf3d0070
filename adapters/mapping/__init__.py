"""The mapping engine: translates between clients' native fields and canonical messages, both ways."""
