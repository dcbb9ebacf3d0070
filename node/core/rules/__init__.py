"""Matching rules agreed by a broker and an asset manager: loading, describing, checking and trying them."""
