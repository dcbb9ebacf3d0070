"""The record of what both sides of a trade agreed (`record`), and how it is built (`builder`)."""
