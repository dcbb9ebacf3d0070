"""Derives the remote address by which anonymous HTTP callers are told apart."""

import asyncio
from ipaddress import IPv6Address, IPv6Network, ip_address

IPV6_PREFIX = 64  # a subscriber gets a whole /64, so it counts as one address


def peer_address(transport: asyncio.BaseTransport | None) -> str:
    """Return a connection's remote address, or its /64 network for IPv6; empty if it is closed."""
    found = transport.get_extra_info("peername") if transport is not None else None
    return normalize_address(str(found[0])) if found else ""


def normalize_address(address: str) -> str:
    """Return the key for counting an IP address: the address itself, or its /64 network for IPv6."""
    known = ip_address(address.partition("%")[0])
    if not isinstance(known, IPv6Address) or known.is_loopback:
        return str(known)
    if known.ipv4_mapped is not None:
        return str(known.ipv4_mapped)
    return str(IPv6Network((known, IPV6_PREFIX), strict=False))
