"""The canonical trade model and the rules that match trades. Pure: no I/O, clock or randomness.

Canonical messages are JSON. CBOR would be a third smaller, but unreadable during an incident, and every
consumer would need a library that sorts alike and tags decimals. Padding hides most of the difference.
Figures are text, since JSON implementations disagree on exact numbers.

A confirmation carries one or more funds. With exactly one, a file's wrong sum would show only after its last
fund. With whole blocks only, each FIX AK would wait for the last.

Canonical values are pydantic dataclasses, at half the cost of models. Rules are models, to tell explicit
values from defaults. Unvalidated objects might have no byte form, and msgspec would be a second definition of
validity. Compiling saved little with mypyc, and nothing with Cython on the 44 busiest modules; the running
code would also not be what the members voted on.
"""
