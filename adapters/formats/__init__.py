"""Pure codecs between bytes and fields, with one independent package for each format."""
