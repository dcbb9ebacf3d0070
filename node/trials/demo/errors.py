"""The error that aborts a demo or a drill."""


class DemoError(Exception):
    """A demo, drill or benchmark cannot continue; the message says why and where to look."""
