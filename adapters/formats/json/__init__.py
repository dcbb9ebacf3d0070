"""The format of client-defined JSON documents."""
