"""Matching rules agreed by a broker and an asset manager: loading, describing, checking and trying them.

This question has one mechanism. Extend it, and add no second one.

May staff sign these rules?
    `mandate` measures the change, node.consortium.network_state.mandates checks the public signature, and
    node.consortium.network_state.rules_history voids an understated version.
"""
