"""The operator's options for drafting a mapping, and the error for a sample that allows no draft."""

from collections.abc import Sequence
from dataclasses import dataclass

from adapters.charsets import UTF_8
from adapters.errors import YakujoError


@dataclass(frozen=True, slots=True)
class DraftOptions:
    """The operator's additional input for a sample.

    columns: assigned pairs of field and heading. counterparty: the LEI for a sample that names none.
    answers: to the questions about a table, by name. is_blotter: its rows are compared, and never sent.
    charset: of a sample that is not Unicode.
    """

    columns: Sequence[tuple[str, str]] = ()
    counterparty: str = ""
    answers: Sequence[tuple[str, str]] = ()
    is_blotter: bool = False
    charset: str = UTF_8


class SampleError(YakujoError):
    """No mapping can be created from the sample; the text says what to supply instead."""


class AnswerError(SampleError):
    """An answer cannot be used. is_moot: its question is not asked. text: the whole message for an option."""

    def __init__(self, key: str, answer: str, fault: str, *, is_moot: bool = False, text: str = "") -> None:
        super().__init__(text or f"--answer {key}{'' if is_moot else f'={answer}'}: {fault}")
        self.key, self.fault, self.is_moot = key, fault, is_moot
