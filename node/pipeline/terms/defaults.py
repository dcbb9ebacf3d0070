"""Fill in values that a client omits, and cross-check those that it states in two ways.

FIX and other formats may omit the settlement date, and a fund's tax and net amount. These follow from the
parties' agreed rules; if they do not, such as without a calendar, the client is told what is missing.

ISO 20022 and SWIFT MT can state parties beside the side, a fund by two codes, and dates as codes. Mappings
put the second form under names that begin with "@". If master data shows that the two conflict, the message
is rejected at the second. Codes that the network does not know are ignored.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from decimal import Decimal, localcontext
from itertools import starmap

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.mapping.reader.bond_terms import QUOTE
from adapters.mapping.rules.tax_default import states_tax
from adapters.messages import CodedText
from canonical.amounts import plain
from canonical.calculation.selection import group_parts
from canonical.calendar import calendar_named
from canonical.identifiers import AccountScheme, FundAccount, Party
from canonical.message import Role
from canonical.problems import Problem, Rule
from canonical.release.arithmetic import CONTEXT
from canonical.rules.charges import Level
from node.consortium.network.network_file import Institution
from node.pipeline.terms.amount_flags import NO_FLAGS, AmountFlags
from node.pipeline.terms.block_net import apply_block_net, check_block_net_scale, check_block_net_sum
from node.pipeline.terms.bonds import (
    BLOCK_NET,
    NO_EVIDENCE,
    PriceEvidence,
    complete_bond,
    is_per_piece,
    mark_listed_face,
    read_factor,
)
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.derived_amounts import AmountDeriver
from node.pipeline.terms.derived_interest import add_accrued
from node.pipeline.terms.mapped_figures import (
    BY,
    BY_UNIT,
    COMMISSION_BY,
    MappedFigures,
    get_amount,
    mark_derived,
    read_amounts,
)
from node.pipeline.terms.percent_as_rate import check_commission_rate
from node.pipeline.terms.quoted_prices import replace_quotes
from node.pipeline.terms.several_firms import check_single_counterparty
from node.pipeline.terms.several_orders import add_order_links
from node.pipeline.terms.stated_charges import (
    classify_charges,
    move_credit_to_rebate,
    move_vat_to_tax,
    restate_gross,
)
from node.pipeline.terms.trade_rules import (
    SETTLES_AFTER,
    TradeRules,
    find_fund_code,
    narrow_to_fund,
    select_trade_rules,
)

_RATE, _PERCENT_RATE = "rate", "percent"
# The parties that the message names on the investor's side and on the opposite side.
OWN_SIDE, OTHER_SIDE = "@own_side", "@other_side"
SECOND_ACCOUNT = "@account"  # a second code for a fund's account
REGULAR = "regular"  # a code in SETTLES_AFTER: the cycle in the matching rules
AGREED = "agreed"  # negotiated for this trade
SIDE = "@side"  # the side implied by a quantity's sign
PLACEHOLDER_PRICE = Decimal(1)
_SPLITS = ("allocations", "funds")


class DefaultsFiller:
    """Fills in a parsed document's omitted dates, charges and amounts from master data and rules."""

    def __init__(self, directory: MasterDataIndex) -> None:
        self._directory = directory

    def __call__(
        self, document: Tree, evidence: PriceEvidence = NO_EVIDENCE, flags: AmountFlags = NO_FLAGS
    ) -> Sequence[Problem]:
        """Fill in derivable values; return problems for implausible figures, at canonical paths."""
        add_order_links(document)
        problems = replace_quotes(document, evidence) if QUOTE in document else []
        problems = problems or self._complete_bond(document, evidence)
        _price_repeated_accounts(document)
        if "price" not in document.get("block", {"price": None}):
            _presume_price(document)
        factor = read_factor(document)
        for number, fund in enumerate(document.get("funds", ())):
            if not _is_whole(fund) and (found := list(_beyond_the_trade(f"funds/{number}", fund, factor))):
                problems += found
                fund.pop("gross", None)  # a net amount derived from this charge would not match it
        problems = problems or self._interpret_amounts(document, factor, flags)
        return [*problems, *self.derive_omitted(document, evidence, flags, is_sound=not problems)]

    def derive_omitted(
        self,
        document: Tree,
        evidence: PriceEvidence = NO_EVIDENCE,
        flags: AmountFlags = NO_FLAGS,
        *,
        is_sound: bool = True,
    ) -> Sequence[Problem]:
        """Derive the settlement date and amounts, and mark those. A canonical message needs nothing else."""
        stated = [(fund, read_amounts(fund)) for fund in document.get("funds", ()) if not _is_whole(fund)]
        whole = document.get(BLOCK_NET)
        problems = self._derive(document, evidence, flags, is_sound=is_sound)
        for fund, before in stated:
            changed = (name for name, amount in read_amounts(fund).items() if amount != before[name])
            mark_derived(fund, *(name for name in changed if fund[name] is not whole))
        return problems

    def _complete_bond(self, document: Tree, evidence: PriceEvidence) -> list[Problem]:
        security = self._directory.find_security_terms(document)
        if security is not None and security.is_bond and is_per_piece(document, evidence):
            document["terms"].pop("bond", None)
            document["terms"]["per_piece"] = True
            return []
        problems = complete_bond(document, evidence, security.kind if security is not None else None)
        if security is None and (isin := self._directory.find_isin(document.get("terms", {}))):
            mark_listed_face(document, evidence, self._directory.securities.find_quantity_type(isin))
        return problems

    def _interpret_amounts(self, document: Tree, factor: Decimal, flags: AmountFlags) -> list[Problem]:
        """Bring stated gross amounts and fees into the form in which they add up to the net amount."""
        side, problems = document.get("terms", {}).get("side", ""), []
        for number, part in enumerate((*document.get("funds", ()), document.get("block", {}))):
            if get_amount(part, "commission") < 0:
                with localcontext(CONTEXT):
                    move_credit_to_rebate(MappedFigures(part, side, factor))
            has_doubtful_gross = "gross" in part and (
                "accrued" in part or "." in str(get_amount(part, "gross"))
            )
            if (
                not (has_doubtful_gross or "fees" in part)
                or not (figures := MappedFigures(part, side, factor)).is_usable
            ):
                continue
            with localcontext(CONTEXT):
                if "fees" in part and (cause := classify_charges(figures, flags)):
                    problems.append(_require_net(number, cause))
                if "fees" in part:
                    move_vat_to_tax(part)
                if has_doubtful_gross:
                    restate_gross(figures)
        return problems

    def _derive(
        self, document: Tree, evidence: PriceEvidence, flags: AmountFlags, *, is_sound: bool
    ) -> Sequence[Problem]:
        """Derive the settlement date and amounts. is_sound: no other problem explains a doubtful amount."""
        block_net = document.pop(BLOCK_NET, None)
        funds, terms = document.get("funds", ()), document.get("terms")
        # Missing terms are reported by themselves.
        if not isinstance(terms, dict):
            return ()
        # The sender has stated everything, so no rules are needed.
        if "settlement_date" in terms and all(map(_is_whole, funds)):
            return _reconcile_block_net(document, block_net, (), ()) if block_net and is_sound else ()

        # The date comes first, because accrued interest depends on it.
        covering, problems = select_trade_rules(self._directory, document), list[Problem]()
        if "settlement_date" not in terms:
            problems += self._derive_settlement_date(terms, covering)

        # Funds are completed in place, so copy those without a net amount as they were sent.
        open_funds = {number: {**fund} for number, fund in enumerate(funds) if "net" not in fund}
        # A single fund gets the block's stated net amount, so the block's other figures are not needed.
        block = {} if block_net and len(funds) == 1 else document.get("block", {})
        deriver = AmountDeriver(terms, covering, read_factor(document), flags, evidence.minor_unit, block)
        gross_doubt = deriver.check_block_gross(funds) if open_funds and is_sound else ""
        untaxed = _list_untaxed(open_funds)
        derivers = [self._for_fund(deriver, document, fund) for fund in funds]
        doubts = self._complete_funds(document, derivers, gross_doubt, has_block_net=bool(block_net))

        # The doubts would only repeat the earlier problem.
        if not is_sound:
            return problems
        problems += starmap(_require_net, doubts)
        # The remaining steps add funds up, so each fund must be right.
        if problems:
            return problems
        if covering.rules.consumption_tax.level is Level.ACCOUNT:
            self._tax_by_account(document, derivers, untaxed)
        if block_net:
            return _reconcile_block_net(document, block_net, list(open_funds.values()), derivers)
        return []

    def _complete_funds(
        self, document: Tree, derivers: Sequence[AmountDeriver], gross_doubt: str, *, has_block_net: bool
    ) -> list[tuple[int, str]]:
        """Complete every fund; return the number of each whose net amount is in doubt, with the cause.

        gross_doubt: the cause if the funds' quantities and prices miss the block's gross amount.
        """
        doubts = list[tuple[int, str]]()
        for number, fund in enumerate(document.get("funds", ())):
            lacks_net = "net" not in fund
            # A fund without either amount has only quantity x price, which the block contradicts.
            if gross_doubt and lacks_net and "gross" not in fund:
                doubts.append((number, gross_doubt))
            cause = self._complete_fund(fund, document, derivers[number])
            # The block's stated net amount will replace or check the derived one.
            is_covered = has_block_net and lacks_net
            if cause and not is_covered:
                doubts.append((number, cause))
        return doubts

    def _tax_by_account(self, document: Tree, derivers: Sequence[AmountDeriver], untaxed: list[int]) -> None:
        """Round the derived tax once for all parts of a fund. untaxed: the numbers of the parts to tax."""
        funds = document.get("funds", ())
        codes = [find_fund_code(self._directory, document, fund.get("account")) for fund in funds]
        for group in group_parts(Level.ACCOUNT, codes, untaxed):
            derivers[group[0]].tax_together([funds[number] for number in group])

    def _for_fund(self, deriver: AmountDeriver, document: Tree, fund: Tree) -> AmountDeriver:
        own = narrow_to_fund(deriver.covering, self._directory, document, fund.get("account"))
        return deriver if own is deriver.covering else replace(deriver, covering=own)

    def _complete_fund(self, fund: Tree, document: Tree, deriver: AmountDeriver) -> str:
        if _is_whole(fund):
            return ""
        security, cause = self._directory.find_security_terms(document), ""
        if "net" not in fund:
            coupon = security.coupon if security is not None else None
            cause = add_accrued(fund, document, coupon, self._directory.calendars, deriver.flags)
        return deriver.complete(fund) or cause

    def _derive_settlement_date(self, terms: Tree, covering: TradeRules) -> Iterator[Problem]:
        """Count the stated or agreed cycle. A bad trade date gives date.max, to avoid a second error."""
        cycle, after, traded = covering.rules.settlement, terms.get(SETTLES_AFTER), terms.get("trade_date")
        calendar = calendar_named(self._directory.calendars, cycle.calendar)
        place, path = (
            f"terms/{'settlement_date' if after is None else SETTLES_AFTER}",
            "terms.settlement_date",
        )
        if not isinstance(traded, date):
            terms |= {"settlement_date": date.max} if calendar is not None else {}
        elif after == AGREED:
            yield _problem(place, path, "the two sides agree on this date for each trade: send the date")
        elif after == "0" and not covering.has_cycle:
            terms["settlement_date"] = traded
        elif covering.unusable or not covering.has_cycle:
            cause = covering.unusable or covering.doubt or CodedText("derive_no_cycle")
            yield _problem(place, path, cause, Rule.REQUIRED)
        else:
            days = cycle.days if after is None or after == REGULAR else int(after)
            found = calendar.business_day_after(traded, days) if calendar is not None else None
            if isinstance(found, date):
                terms["settlement_date"] = found
            elif after is not None:
                yield _problem(
                    place, path, "there is no calendar to derive a date from this code: send the date"
                )


def _list_untaxed(funds: Mapping[int, Tree]) -> list[int]:
    """List the numbers of the funds that state no tax."""
    return [number for number, fund in funds.items() if not states_tax(fund)]


def _reconcile_block_net(
    document: Tree, block_net: Tree, open_funds: Sequence[Tree], derivers: Sequence[AmountDeriver]
) -> list[Problem]:
    """Check a block's stated net amount, and apply it to the funds that were sent without their own."""
    # An amount in the wrong unit must not be explained as commission.
    if problems := check_block_net_scale(document, block_net):
        return list(problems)
    if not open_funds:
        return list(check_block_net_sum(document, block_net))
    return list(apply_block_net(document, block_net, open_funds, derivers[0].covering))


def _require_net(number: int, cause: str) -> Problem:
    return _problem(f"funds/{number}/net", f"funds.{number}.net", cause, Rule.REQUIRED)


def _price_repeated_accounts(document: Tree) -> None:
    """Give allocations the prices of their figures if an account repeats, so that its parts differ."""
    allocations, funds = (document.get(name, ()) for name in _SPLITS)
    codes = {one.get("account", {}).get("code") for one in allocations}
    if len(codes) < len(allocations) == len(funds):
        for allocation, fund in zip(allocations, funds, strict=True):
            if "price" in fund:
                allocation.setdefault("price", {**fund["price"]})


def _presume_price(document: Tree) -> None:
    """Give funds a placeholder price, so that a missing price is reported only for the block."""
    for fund in document.get("funds", ()):
        if "commission" in fund:
            fund.setdefault("price", {"value": PLACEHOLDER_PRICE, "currency": fund["commission"]["currency"]})


def _beyond_the_trade(place: str, fund: Tree, factor: Decimal) -> Iterator[Problem]:
    """Yield problems for rate or per-unit charges so large that their unit must be wrong."""
    price = fund.get("price")
    unit = price.get("value") if isinstance(price, dict) else None
    charges = [(f"{place}/commission", fund.get("commission"), fund.get(COMMISSION_BY))]
    for number, fee in enumerate(fund.get("fees", ())):
        charges.append((f"{place}/fees/{number}/charge", fee.get("charge"), fee.get(BY)))
    for at, charge, how in charges:
        amount = charge.get("amount") if isinstance(charge, dict) else None
        limit = unit if how == BY_UNIT else Decimal(1)
        path, text = at.replace("/", "."), ""
        if how and isinstance(amount, Decimal) and isinstance(limit, Decimal) and amount >= limit > 0:
            text = _why_beyond(how, amount)
        elif how == _RATE and charge is fund.get("commission"):
            text = check_commission_rate(fund, factor)
        if text:
            yield Problem(field=at, path=path, rule=Rule.OUT_OF_RANGE, text=text)


def _why_beyond(how: str, amount: Decimal) -> str:
    if how == BY_UNIT:
        return "this charge per unit is at least the unit price: send the total charge as an absolute amount"
    written = "0.75" if how == _PERCENT_RATE else "0.0075"
    return f"a rate of {plain(amount * 100)} % is at least the trade's value: 0.75 % is written {written}"


def _is_whole(fund: Tree) -> bool:
    """Return whether a fund's amounts are complete, so that nothing needs calculating."""
    return "net" in fund and COMMISSION_BY not in fund and not any(BY in fee for fee in fund.get("fees", ()))


class ConsistencyChecker:
    """Fills in a parsed document's defaults, and reports values that contradict each other."""

    def __init__(self, directory: MasterDataIndex) -> None:
        self._directory = directory
        self._complete = DefaultsFiller(directory)

    def __call__(
        self, document: Tree, evidence: PriceEvidence = NO_EVIDENCE, flags: AmountFlags = NO_FLAGS
    ) -> Sequence[Problem]:
        """Fill in derivable values; each problem's field is the canonical path of its mapping note."""
        problems = [*check_single_counterparty(document, self._directory), *self._sides(document)]
        problems += self._accounts(document)
        return [*problems, *self._complete(document, evidence, flags)]

    def _sides(self, document: Tree) -> Iterator[Problem]:
        """Yield problems for a broker on the investor's side, or the investor on the opposite side."""
        investor = document.get("investor", {}).get("lei")
        places = [("", document)]
        places += [(f"allocations/{n}/", part) for n, part in enumerate(document.get("allocations", ()))]
        for place, part in places:
            own, other = (self._named(part.get(note)) for note in (OWN_SIDE, OTHER_SIDE))
            if own is not None and own.role is Role.BROKER:
                text = (
                    f"{own.name} is a broker but is named on your side of the trade: correct this or the side"
                )
                yield _problem(place + OWN_SIDE, "terms.side", text)
            if other is not None and other.lei == investor:
                text = "your firm is named on the opposite side of the trade: correct this or the side"
                yield _problem(place + OTHER_SIDE, "terms.side", text)
        terms = document.get("terms", {})
        by_sign, side = terms.get(SIDE), terms.get("side")
        if by_sign and side and by_sign != side:
            text = f"its sign says {by_sign}, and the side says {side}: correct one of them"
            yield _problem(f"terms/{SIDE}", "terms.side", text)

    def _named(self, stated: object) -> Institution | None:
        party = try_validate(Party, stated) if stated else None
        return self._directory.institution(party) if party is not None else None

    def _accounts(self, document: Tree) -> Iterator[Problem]:
        """Use whichever of a fund's two codes is known; yield a problem if they name different funds."""
        investor = document.get("investor", {}).get("lei", "")
        for name in _SPLITS:
            for number, part in enumerate(document.get(name, ())):
                if SECOND_ACCOUNT not in part:
                    continue
                first, second = (
                    account
                    and self._directory.fund(investor, account, document.get("broker", {}).get("lei", ""))
                    for account in (
                        try_validate(FundAccount, part.get(key)) for key in ("account", SECOND_ACCOUNT)
                    )
                )
                if first is None and second is not None:
                    part["account"] = part[SECOND_ACCOUNT]
                elif second is not None and first != second and not _is_own(part[SECOND_ACCOUNT]):
                    path = f"{name}.{number}.account.code"
                    text = "this fund differs from the safekeeping account's fund: correct one of the two"
                    yield _problem(f"{name}/{number}/{SECOND_ACCOUNT}", path, text)


def _is_own(account: Tree) -> bool:
    """Return whether an account code is proprietary, and so may identify something other than a fund."""
    return bool(account["scheme"] == AccountScheme.PROPRIETARY)


def _problem(place: str, path: str, text: str, rule: Rule = Rule.STRUCTURE) -> Problem:
    return build_problem(field=place, path=path, rule=rule, text=text)
