"""The web page for users, served by its own process beside the node.

`child` supervises that process and `site` builds its routes. Each `*_view` module is one screen, which reads
through `sources`. templates/ has the HTML, words/ the text in each language, static/ the styles and script.
"""
