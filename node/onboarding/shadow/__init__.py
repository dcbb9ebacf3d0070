"""Test the node beside the system it will replace: replay past messages, or run a silent shadow node."""
