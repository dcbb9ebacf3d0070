"""The node's HTTP API: clients submit messages, fetch their answers and run queries.

`service` runs the server, `routes` has the read endpoints, and `document` describes all as OpenAPI.
"""
