"""Equal books are agreed, whatever the path. `YAKUJO_CHAINS=2000-3999` plays other seeds."""

import os

import pytest
from matrix_chains import ChainPlayer

# Half of the seeds are ordinary, and half are aimed.
FIRST, LAST = map(int, os.environ.get("YAKUJO_CHAINS", "980-1019").split("-"))
# Each has failed under matching/8.
FOUND = (2, 83, 2087, 2236, 2588)
REPLACED_APART = 3830  # open confirmations cite their allocation only when they are replaced
AFFIRMED_THEN_REBOOKED = (3806, 3883, 4082, 5278, 5471)  # an open allocation, after its affirmations
PARTLY_AFFIRMED = 3604  # the broker rebooks a block of which some funds are agreed without their allocation


@pytest.mark.parametrize(
    "seed", [*range(FIRST, LAST + 1), *FOUND, REPLACED_APART, *AFFIRMED_THEN_REBOOKED, PARTLY_AFFIRMED]
)
def test_equal_books_are_agreed(seed):
    """The one exception is a firm that consents to cancel a trade which it still books."""
    played = ChainPlayer(seed)
    assert played.holds or (played.is_given_up and not played.extra and played.is_open), str(played)


@pytest.mark.parametrize("seed", FOUND)
def test_the_chains_find_the_faults_of_matching_8(seed):
    played = ChainPlayer(seed, "matching/8")
    assert not played.holds
    assert not played.is_given_up


@pytest.mark.parametrize("versions", [("matching/8", "matching/9"), ("matching/9", "matching/8")])
@pytest.mark.parametrize("seed", range(FIRST + (LAST - FIRST) // 2 - 4, FIRST + (LAST - FIRST) // 2 + 6))
def test_a_vote_during_the_changes_leaves_nothing_wrong_without_an_item(seed, versions):
    played = ChainPlayer(seed, *versions)
    assert played.holds or played.is_open, str(played)
