"""The node's HTTP server, and the link for clients that use its API."""
