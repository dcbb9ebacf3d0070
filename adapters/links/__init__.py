"""Links: the transports between the node and its clients, one independent subpackage each."""
