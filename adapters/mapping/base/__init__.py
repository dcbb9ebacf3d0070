"""What all parts of the mapping engine use.

Modules:
    paths           the syntax that addresses a field
    rule_base       the base classes of rules, with their conditions
    currency        the rule that locates a message's currency
    field_classes   loads which of a standard's fields are material
"""
