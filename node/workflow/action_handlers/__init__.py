"""Handlers that carry out, in the node, the actions that users request on the page or by the API."""
