"""Read a native message by its mapping.

Applying the rules:
    read                          applies them; start here
    fast_read, plan, steps        the same for a valid message, by steps compiled for its shape
    spelling_variants             tolerates other spellings of a code
    objections                    decides which of the format's findings matter
    canonical_errors              reports a violation of the canonical model at the client's field
    unused_fields                 the fields that were ignored, for a trace

Completing the result:
    multipart, shared_values      merge the parts of a submission, which must not contradict each other
    replaced_allocations          pairs a replacement's allocations with the earlier ones
    bond_terms, second_currency   complete a bond's terms, and an amount in another currency
    price_units                   prices in percent or pence
    stated_amounts                tells stated amounts from absent ones
"""
