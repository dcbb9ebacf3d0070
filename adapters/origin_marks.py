"""Marks in an arrival's origin, which a link sets and the node reads."""

RENUMBERED = "/renumbered"
"""Ends the origin of a replay that the node may already have, under an origin that the link cannot tell."""

REJECTS = "/rejects/"
"""In the origin of a client's reject, precedes the id of the delivery whose sequence number it cites."""
