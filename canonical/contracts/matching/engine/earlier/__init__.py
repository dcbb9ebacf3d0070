"""Code that only matching/6 to matching/8 run. A reader of a later version can skip this folder."""
