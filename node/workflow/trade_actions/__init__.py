"""Actions that a user can take on a trade, built as the messages that a client would send."""
