"""A minimal link: one folder of incoming files, and one of answers."""
