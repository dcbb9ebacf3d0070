"""The format of client-defined XML documents."""
