"""The mapping engine: translates between clients' native fields and canonical messages, both ways.

Subfolders, in import order:
    base         the syntax of paths, the base of all rules, and the classes of a standard's fields
    converters   convert one value: a number, date, code or amount
    rules        the models of a mapping file
    standards    what is read or written by the standard, whichever mapping a client has
    reader       applies the rules to a native message
    guards       reject a message in which something would be lost or misread
    writer       turns a canonical object into native fields

The modules here join them:
    file, check   load a mapping, and validate it
    mapping       the entry point, for both directions; start here
    custodian     reads a custodian's answer
    reconstruct   rebuilds a native message's top-level fields
    losses        the content that a format cannot carry, for a trace

In the shipped FIX and ISO 20022 mappings, a client requests the shared calculation from the intermediary.
Those messages pass stock dictionaries, and cannot be mistaken for the broker's figures. The alternatives
fail:

- `626=2` is how every asset manager without figures allocates, also where there is no commission table.
- ConfirmationRequest is answered by AK, which binds, and a copy of setr.027 would be booked.
- P has no amounts, and nobody validates free text.

FIX designed this request for give-ups, so a broker's engine may not expect an AS. It gets one only on
request, or if its rules propose figures. setr.044 has fees and net amount only as text.
"""
