"""The drill of custodians sees what is lost, doubled or left standing."""

from collections import Counter

import pytest

from node.trials.drill.custodian_files import check_custodian_files


def new(name: str, trade: str, net: int) -> bytes:
    return f":20C::SEME//{name}\r\n:20U::TRRF//{trade}\r\n:19A::SETT//JPY{net},".encode()


def back(name: str, cancels: str) -> bytes:
    return new(name, "T1", 100) + f"\r\n:20C::PREV//{cancels}".encode()


SOUND = [new("Y1", "T1", 100), back("Y2", "Y1"), new("Y3", "T1", 101), new("Y4", "T2", 200)]


@pytest.mark.parametrize(
    ("told", "found"),
    [
        (SOUND, []),
        (SOUND[:3], ["a trade of JPY 200 is not instructed"]),
        ([*SOUND, SOUND[3]], ["Y4  arrived 2 times"]),
        ([*SOUND, back("Y5", "Y1")], ["Y1 was cancelled 2 times, and instructed 1 times"]),
        ([*SOUND, back("Y5", "Y9")], []),
        (
            [SOUND[0], back("Y2", "Y9"), *SOUND[2:]],
            ["2 instructions are live for T1", "a trade of JPY 100 is instructed but is not live"],
        ),
        (
            [*SOUND, new("Y6", "T2", 300)],
            ["2 instructions are live for T2", "a trade of JPY 300 is instructed but is not live"],
        ),
    ],
)
def test_a_custodians_instructions_are_counted(told: list[bytes], found: list[str]):
    assert list(check_custodian_files(told, Counter([101, 200]))) == found
