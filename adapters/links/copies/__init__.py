"""The read-only link for copies of the messages between a client and another system."""
