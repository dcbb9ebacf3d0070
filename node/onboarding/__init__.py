"""Tools for connecting a new client: FIX, mappings and parallel runs.

Each part imports only the parts above it.

fix_tools       readable FIX logs, rules of engagement, and a draft of a client's settings
mapping_tools   tries, checks, tests and compares mappings
new_client      drafts a mapping, or a client's file with all its mappings, and tries its sample
shadow          runs the node in parallel with the system that it is to replace
"""
