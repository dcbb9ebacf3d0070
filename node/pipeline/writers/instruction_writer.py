"""Write a message for a custodian strictly, or name what does not fit."""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import Any, Final, TypeAlias

from adapters.format import FieldError, FormatSettings, NativeMessage
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.writer.write import write_tree
from canonical.conditions import ADVISORY, BINDING
from canonical.depositories import BRIDGE, find_depository
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.conditions import list_conditions, mark_short_delivery
from canonical.settlement.instruction import Function, Movement, QuantityType, SettlementInstruction
from node.consortium.setup.profiles import SettlementProfile, find_profile
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.pipeline.writers.carried_fields import add_carried_fields, without_contradictions
from node.pipeline.writers.instruction_values import apply_profile, prepare_values
from node.pipeline.writers.native_copies import adjust_written
from node.pipeline.writers.native_settlement import is_standard_instruction
from node.pipeline.writers.read_back import UnfitError, check_instruction, describe_misfit
from node.pipeline.writers.settlement_read_back import read_conditions

Condition: TypeAlias = tuple[str, str]
"""A name and a code."""
_SAFEKEEPING: Final = "safekeeping_place"


def write_instruction(
    message: SettlementInstruction,
    indicators: Sequence[Condition] | None,
    custodian: ClientSettings,
    mappings: Sequence[MappingFile],
    beside: Mapping[str, Any],
    *,
    whole_format: FormatSettings,
    sent: bytes,
) -> list[bytes]:
    """Write a message by the custodian's profile for its place. Raises ValueError if no mapping writes it.

    whole_format: the custodian's. sent: the instruction that it cancels or releases, as the custodian got it;
    empty if that is not known.
    """
    profile = find_profile(custodian.profiles, message.place)
    settings = whole_format.with_versions(profile.versions)
    settings = settings.with_version_of(sent, [one.message for one in mappings])
    writer = InstructionWriter(custodian.name, mappings, settings, profile, beside)
    if written := writer.write(message, indicators):
        return written
    function, names = message.function.value, ", ".join(custodian.instructions)
    what = "instructs to" if function == "new" else f"{function}s an instruction to"
    raise ValueError(f"no mapping {what} {message.movement.value}: `instructions` has {names}")


def check_profiles(custodian: ClientSettings) -> None:
    """Raise SettingsError if a profile names a version that the custodian's format cannot send."""
    try:
        custodian.whole_format.with_versions([one for each in custodian.profiles for one in each.versions])
    except ValueError as error:
        raise SettingsError(f"client {custodian.name}: profiles: {error}") from error


@dataclass(frozen=True, slots=True)
class InstructionWriter:
    """Writes with the mappings of the custodian `name`. beside: their values "@client" and "@now"."""

    name: str
    mappings: Sequence[MappingFile]
    settings: FormatSettings
    profile: SettlementProfile
    beside: Mapping[str, Any]

    def write(
        self, instruction: SettlementInstruction, indicators: Sequence[Condition] | None = None
    ) -> list[bytes]:
        """Encode a message and read it back; empty if no mapping writes it. Raises UnfitError, ValueError.

        indicators: the owner's, which the instruction has no field for. Its own conditions prevail. None if
        they are not known, as in a replay: the profile's required details are then not checked.
        """
        instruction = without_contradictions(apply_profile(instruction, self.mappings, self.profile))
        number, digits = (
            (instruction.other and instruction.other.participant) or "",
            self.profile.participant_digits,
        )
        if instruction.function is Function.NEW and digits and number.isdigit() and len(number) > digits:
            raise UnfitError("the participant number is too long", describe_misfit(self.name, "participant"))
        values = {**self.beside, **prepare_values(instruction, self.mappings, self.profile)}
        tree = instruction.model_dump(mode="python", exclude_none=True)
        mapped = [one for mapping in self.mappings for one in write_tree(mapping, tree, values)]
        if not (plain := adjust_written(self.settings.kind, instruction, mapped)):
            return []
        plain = [add_carried_fields(self.settings.kind, instruction, one) for one in plain]
        conditions = _list_written(instruction, indicators or ())
        messages = self._add_conditions(plain, conditions)
        try:
            written = self._encode(messages)
        except FieldError as error:
            if (fault := self._find_fault(plain, ())) is not None:
                raise UnfitError(str(fault), describe_misfit(self.name, fault.field, fault.code)) from error
            fitting, findings = self._sort_conditions(instruction, plain, conditions)
            if instruction.function is Function.NEW:
                raise UnfitError(str(error), *findings) from error
            written = self._encode(self._add_conditions(plain, fitting))  # an earlier release has sent it
        if indicators is not None and (missing := list(self._check_needs(instruction, messages))):
            raise UnfitError("the instruction lacks a detail that its profile needs", *missing)
        check_instruction(instruction, tree | values, self.mappings, self.settings, written, self.name)
        return written

    def _add_conditions(
        self, plain: Sequence[NativeMessage], conditions: Sequence[Condition]
    ) -> list[NativeMessage]:
        messages = list(plain)
        for number, one in enumerate(plain):
            if conditions and is_standard_instruction(one):
                messages[number] = replace(one, fields=deepcopy(one.fields))
                self.settings.write_conditions(messages[number].fields, conditions)
        return messages

    def _encode(self, messages: Sequence[NativeMessage]) -> list[bytes]:
        codec = self.settings.codec(self.mappings[0].message, self.mappings[0].layout)
        if self.settings.sends_alone:
            return [codec.encode((message,)) for message in messages]
        return [codec.encode(messages)]

    def _find_fault(
        self, plain: Sequence[NativeMessage], conditions: Sequence[Condition]
    ) -> FieldError | None:
        try:
            self._encode(self._add_conditions(plain, conditions))
        except FieldError as error:
            return error
        return None

    def _sort_conditions(
        self,
        instruction: SettlementInstruction,
        plain: Sequence[NativeMessage],
        conditions: Sequence[Condition],
    ) -> tuple[list[Condition], list[Finding]]:
        """Try the conditions one by one. Return those that fit together, and a finding for each other."""
        fitting, findings = list[Condition](), list[Finding]()
        for one in conditions:
            if self._find_fault(plain, (*fitting, one)) is None:
                fitting.append(one)
                continue
            supplier = Supplier.BOTH if one[0] in (*BINDING, *ADVISORY) else Supplier(instruction.role.value)
            values = {"field": one[0], "value": one[1]}
            if self._find_fault(plain, (one,)) is None:
                rivals = (each[0] for each in fitting if self._find_fault(plain, (each, one)))
                values |= {"text": "condition_conflict", "other": ", ".join(rivals)}
            findings.append(build_finding("condition", supplier, **values))
        return fitting, findings

    def _check_needs(
        self, instruction: SettlementInstruction, messages: Sequence[NativeMessage]
    ) -> Iterator[Finding]:
        """Check the stamp status in what was written, as a mapping may supply it too."""
        is_taxed = _is_purchase(instruction) and instruction.quantity_type is not QuantityType.FACE_AMOUNT
        if not is_taxed or "stamp_duty" not in self.profile.needs:
            return
        for one in filter(is_standard_instruction, messages):
            if "stamp_duty" not in dict(read_conditions(self.settings.kind, one.fields, instruction.role)):
                owner, place = Supplier(instruction.role.value), instruction.place or ""
                yield build_finding("no_ssi", owner, text="no_stamp_duty", place=place)


def _list_written(instruction: SettlementInstruction, indicators: Sequence[Condition]) -> list[Condition]:
    """List the conditions that a message states. A cancellation neither holds nor orders currency."""
    conditions = instruction.conditions and mark_short_delivery(instruction.conditions)
    stated = list(list_conditions(conditions))
    # The place of settlement is the counterparty's, so the custodian also needs the owner's depository.
    if instruction.has_two_places and _SAFEKEEPING not in dict(stated):
        own = find_depository(instruction.own_place)
        kind = "ICSD" if own is not None and own.link == BRIDGE else "NCSD"
        stated.append((_SAFEKEEPING, f"{kind}/{instruction.own_place}"))
    if instruction.function is not Function.NEW:
        return [one for one in stated if one[0] not in ("hold", "standing_fx")]
    ruled_out = {*dict(stated), *(() if _is_purchase(instruction) else ("stamp_duty",))}
    return [*stated, *(one for one in indicators if one[0] not in ruled_out)]


def _is_purchase(instruction: SettlementInstruction) -> bool:
    return instruction.function is Function.NEW and instruction.movement is Movement.RECEIVE
