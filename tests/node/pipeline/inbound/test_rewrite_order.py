"""The list of rewrites keeps the order that its steps ask for."""

from collections.abc import Sequence

import pytest

from node.pipeline.inbound.steps.rewrite_types import ALL_OTHERS, Rewrite
from node.pipeline.inbound.steps.rewrites import REWRITES, select_rewrites
from node.pipeline.inbound.steps.traits import Trait

pytestmark = pytest.mark.smoke

STEPS = {one.name: one for one in REWRITES}


def list_order_faults(steps: Sequence[Rewrite]) -> list[str]:
    names, faults = [one.name for one in steps], []
    for place, step in enumerate(steps):
        for earlier in names if ALL_OTHERS in step.after else step.after:
            if earlier not in names:
                faults.append(f"{step.name} names the unknown step {earlier}")
            elif names.index(earlier) > place:
                reason = step.after.get(earlier) or step.after[ALL_OTHERS]
                faults.append(f"{earlier} must come before {step.name}: {reason}")
    return faults


def test_each_step_follows_those_that_it_relies_on():
    assert list_order_faults(REWRITES) == []


def test_each_step_has_its_own_name_a_purpose_and_reasons():
    assert len(STEPS) == len(REWRITES)
    for step in REWRITES:
        assert step.name not in step.after
        for sentence in (step.purpose, *step.after.values()):
            assert sentence.endswith("."), step.name
            assert ". " not in sentence, step.name


def test_a_step_that_is_moved_before_one_that_it_relies_on_is_found():
    for step in REWRITES:
        for earlier, reason in step.after.items():
            others = [one for one in REWRITES if one is not step]
            before = others[-1] if earlier == ALL_OTHERS else STEPS[earlier]
            others.insert(others.index(before), step)
            assert f"{before.name} must come before {step.name}: {reason}" in list_order_faults(others)


def test_an_unknown_step_is_found():
    misspelt = REWRITES[1]._replace(name="new_step", after={"expand_alias": "It needs full references."})
    assert list_order_faults([*REWRITES[:2], misspelt]) == ["new_step names the unknown step expand_alias"]


def test_a_step_runs_only_if_all_its_traits_hold():
    assert select_rewrites(frozenset(Trait)) == REWRITES
    for step in REWRITES:
        assert step in select_rewrites(frozenset(step.when))
        assert all(step not in select_rewrites(frozenset(Trait) - {one}) for one in step.when)
