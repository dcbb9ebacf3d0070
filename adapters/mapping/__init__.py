"""The mapping engine: translates between clients' native fields and canonical messages, both ways.

In the shipped FIX and ISO 20022 mappings, a client requests the shared calculation from the intermediary.
Those messages pass stock dictionaries, and cannot be mistaken for the broker's figures. The alternatives
fail:

- `626=2` is how every asset manager without figures allocates, also where there is no commission table.
- ConfirmationRequest is answered by AK, which binds, and a copy of setr.027 would be booked.
- P has no amounts, and nobody validates free text.

FIX designed this request for give-ups, so a broker's engine may not expect an AS. It gets one only on
request, or if its rules propose figures. setr.044 has fees and net amount only as text.
"""
