"""Lines of pairs: NAME=VALUE;NAME=VALUE."""
