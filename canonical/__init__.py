"""The canonical trade model and the rules that match trades. Pure: no I/O, clock or randomness."""
