"""Settlement: instruct custodians of agreed trades, once and in order, and track their responses."""
