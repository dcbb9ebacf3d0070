"""Fits messages to the network's matching version, so that members on older releases can read them.

known_fields       leaves out a newer field that changes no money, and rejects one that does
known_charges      the charges, origins, step-outs and terms of matching/6
known_settlement   settlement chains and conditions, as annotations
"""
