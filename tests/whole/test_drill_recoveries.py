from drilled import held


def test_after_a_recovery_all_is_as_if_nothing_had_happened() -> None:
    """One entry for each message, one answer to it, the same trades at all nodes, and audits find nothing."""
    held("recoveries", count=1, seed=3)  # lost keys
