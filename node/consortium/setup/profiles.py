"""Settlement profiles: what a custodian expects of instructions for one place of settlement.

A profile has layers, of which the later ones prevail: conf/profiles/default.toml, the shipped file of the
place, the custodian's own [[profiles]] for all places, and those that name the place.
"""

import re
import tomllib
from dataclasses import replace
from decimal import Decimal
from functools import cache, lru_cache, reduce
from typing import Annotated, Literal, Self, TypeAlias

from pydantic import BaseModel, Field, model_validator
from typing_extensions import override

from adapters.package_data import shared_folder
from adapters.settings_text import pattern_validator
from canonical.amounts import Currency, Money
from canonical.chain import complete_chain
from canonical.identifiers import Bic
from canonical.settlement.participants import (
    Participant,
    find_scheme,
    identify_agent,
    is_among,
    is_bic,
    parse_participant,
)
from canonical.trade import SettlementSide
from node.consortium.setup.page_settings import CLOSED

Need: TypeAlias = Literal["participant", "account", "venue", "stamp_duty"]
"""A detail without which a depository rejects an instruction.

participant: the number of the counterparty's agent. account: the counterparty's safekeeping account.
venue: the place of trade. stamp_duty: the stamp status of a purchase of shares.
"""

_Scheme = Annotated[
    str, pattern_validator(r"[A-Z0-9]{4,8}", "write a data source scheme of 4 to 8 capitals, such as DTCYID")
]


class Tolerance(BaseModel):
    """How far a settled amount may be from the instructed one. up_to: the largest amount that it covers."""

    model_config = CLOSED

    currency: Currency
    amount: Annotated[Decimal, Field(ge=0)]
    up_to: Annotated[Decimal, Field(gt=0)] | None = None


class SettlementProfile(BaseModel):
    """A profile, or one layer of it.

    places: the depositories' BICs; all if empty. versions: the ISO 20022 versions to send there.
    participant_scheme: the data source scheme that is written with the place's participant numbers.
    participant_digits: such a number is written with that many digits. participant_pattern: a regular
    expression, without which a number does not meet the need "participant".
    participant_form: where an agent has both a BIC and a number, "bic" writes the BIC, "number" the number,
    and "account" the BIC with the number as its account. needs: an instruction without these is held.
    """

    model_config = CLOSED

    places: tuple[Bic, ...] = ()
    versions: tuple[str, ...] = ()
    tolerance: tuple[Tolerance, ...] = ()
    participant_scheme: _Scheme | None = None
    participant_digits: Annotated[int, Field(ge=1, le=34)] | None = None
    participant_pattern: re.Pattern[str] | None = None
    participant_form: Literal["bic", "number", "account"] = "bic"
    needs: tuple[Need, ...] = ()

    @model_validator(mode="after")
    def _check_places(self) -> Self:
        describes_numbers = self.participant_scheme or self.participant_digits or self.participant_pattern
        if (describes_numbers or self.participant_form != "bic") and not self.places:
            raise ValueError("participant numbers differ by depository: name it in places")
        return self

    @override
    def __eq__(self, other: object) -> bool:
        """Compare which settings are stated too: `needs = []` waives all, whereas no `needs` waives none."""
        if not isinstance(other, SettlementProfile):
            return NotImplemented
        return self.model_fields_set == other.model_fields_set and super().__eq__(other)

    @override
    def __hash__(self) -> int:
        return hash((self.places, self.needs))

    def find_tolerance(self, instructed: Money) -> Decimal:
        """Return the tolerance for an instructed amount; zero in a currency that has none."""
        size = abs(instructed.amount)
        steps = [
            (one.up_to is None, one.up_to, one.amount)
            for one in self.tolerance
            if one.currency == instructed.currency and size <= (one.up_to or size)
        ]
        return min(steps)[2] if steps else Decimal(0)

    def format_number(self, number: str) -> str:
        """Return a participant number, without its scheme, as it is written."""
        if self.participant_digits is None or not (number.isascii() and number.isdigit()):
            return number
        return number.lstrip("0").zfill(self.participant_digits)

    def find_number(self, side: SettlementSide, place: str | None) -> Participant | None:
        """Return the number of a side's agent at this place, as it is written; None if it has none there."""
        if side.participant is None:
            return None
        stated = parse_participant(side.participant, place)
        # A number at another depository does not name the agent at this one.
        if stated is not None and stated.scheme not in (find_scheme(place), self.participant_scheme):
            return None
        scheme = self.participant_scheme or find_scheme(place)
        number = stated.number if stated is not None else side.participant
        return Participant(scheme, self.format_number(number)) if scheme else None

    def arrange_side(self, side: SettlementSide, place: str | None, firm: str | None) -> SettlementSide:
        """Return a counterparty's details as a standard instruction names them. firm: its own BIC."""
        participant = self.find_number(side, place)
        if participant is None:
            return side
        is_implied = participant.scheme == find_scheme(place)
        side = replace(side, participant=participant.number if is_implied else "/".join(participant))
        # Without a BIC, the number names the agent in every form.
        if not is_bic(side.agent):
            return side

        agent, *behind = complete_chain(side.chain or (), side.agent, side.account)
        if self.participant_form == "number":
            if isinstance(identify_agent(side, place), Participant):
                return side
            return replace(side, agent=None, chain=side.chain and (replace(agent, party=None), *behind))
        side = replace(side, participant=None)
        if self.participant_form == "bic" or agent.account is not None:
            return side
        # A firm that is its own agent has its account written under the agent anyway.
        if side.chain is None and side.account == participant.number and is_among(side.agent or "", (firm,)):
            return side
        return replace(side, chain=(replace(agent, account=participant.number), *behind))

    def list_unmet_needs(self, side: SettlementSide, place: str | None, firm: str | None) -> list[Need]:
        """List what a side's details lack for its counterparty's instruction. firm: the side's own BIC."""
        unmet = list[Need]()
        if "participant" in self.needs and not self._is_valid(self._find_written_number(side, place, firm)):
            unmet.append("participant")
        if "account" in self.needs and side.account is None:
            unmet.append("account")
        return unmet

    def _find_written_number(self, side: SettlementSide, place: str | None, firm: str | None) -> str | None:
        """Return the number by which the depository would identify a side's agent."""
        participant = self.find_number(side, place)
        number = participant.number if participant is not None else None
        if self.participant_form != "account" or not is_bic(side.agent):
            return number
        # The agent's stated account is written as it is.
        if side.chain is not None:
            return side.chain[0].account or number
        # A firm that is its own agent has its safekeeping account at the depository.
        if number is None and is_among(side.agent or "", (firm,)):
            return side.account
        return number

    def _is_valid(self, number: str | None) -> bool:
        if number is None:
            return False
        return self.participant_pattern is None or self.participant_pattern.fullmatch(number) is not None

    def overlay(self, layer: Self) -> Self:
        """Replace the settings that `layer` states. Tolerances are replaced currency by currency."""
        stated = {name: getattr(layer, name) for name in layer.model_fields_set}
        replaced = {one.currency for one in layer.tolerance}
        kept = (one for one in self.tolerance if one.currency not in replaced)
        if layer.tolerance:
            stated["tolerance"] = (*kept, *layer.tolerance)
        return self.model_copy(update=stated)


@lru_cache(maxsize=256)
def find_profile(own: tuple[SettlementProfile, ...], place: str | None) -> SettlementProfile:
    """Return a custodian's profile for a place of settlement. own: the [[profiles]] of its file."""
    layers: list[SettlementProfile] = []
    for source in (_load_shipped(), own):
        layers += (one for one in source if not one.places)
        layers += (one for one in source if any(bic[:8] == (place or "")[:8] for bic in one.places))
    return reduce(SettlementProfile.overlay, layers, SettlementProfile())


def list_places_needing(need: Need) -> list[str]:
    """List the depositories whose shipped profile has a need, by their BICs with and without XXX."""
    places = (bic[:8] for one in _load_shipped() if need in one.needs for bic in one.places)
    return [one for bic in places for one in (bic, f"{bic}XXX")]


@cache
def _load_shipped() -> tuple[SettlementProfile, ...]:
    files = sorted((shared_folder("conf") / "profiles").glob("*.toml"))
    return tuple(SettlementProfile.model_validate(tomllib.loads(one.read_text("utf-8"))) for one in files)
