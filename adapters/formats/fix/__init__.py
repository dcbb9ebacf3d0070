"""The FIX tag=value format, validated against a data dictionary and the rules of allocation messages.

This question has one mechanism. Extend it, and add no second one.

What does a client's FIX engine accept, and what follows its reject?
    `stock_engines` fits each message. node.pipeline.outbound.client_rejects fails the delivery, and
    node.pipeline.contracts.rejected_resends writes the current state.
"""
