"""The HTTP API and the web page. node.workflow decides what their users may do.

Each part imports only the parts above it.

api               submissions and queries over HTTP; returns only released results
page              the web page, served by its own process
"""
