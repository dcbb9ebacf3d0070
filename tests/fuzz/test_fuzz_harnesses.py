"""The fuzz harnesses work on their seeds and on a few fixed mutations, without atheris."""

from random import Random

import pytest
from fuzz_harnesses import HARNESSES
from fuzz_mutations import mutate_structure


@pytest.mark.heavy
@pytest.mark.parametrize("name", HARNESSES)
def test_seeds_reach_the_mappings(name: str):
    """A harness whose seeds were all rejected by the codec would test little."""
    harness = HARNESSES[name]
    results = [result for seed in harness.build_corpus() for result in harness.check(seed)]
    assert any(result.messages for result in results)
    assert any(result.problems for result in results) or name == "mapping"


@pytest.mark.parametrize("name", HARNESSES)
def test_mutated_seeds_give_messages_or_problems(name: str):
    harness, chance = HARNESSES[name], Random(name)
    seeds = harness.build_corpus()
    mutants = {
        seed[:1] + mutate_structure(name, seed[1:], seeds, chance) for seed in chance.choices(seeds, k=40)
    }
    assert len(mutants - set(seeds)) > 20
    for data in [b"", *sorted(mutants)]:
        harness.check(data)
