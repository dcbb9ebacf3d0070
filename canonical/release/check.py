"""Compare the record of an agreed trade with what each side stated, affirmed or signed."""

from collections.abc import Iterator
from datetime import date
from decimal import Decimal, localcontext
from functools import cached_property
from itertools import chain, product
from typing import Final

from canonical.agreed.record import AgreedFund, AgreedPart, AgreedTrade
from canonical.amounts import Price, total
from canonical.calculation.calculation import Calculation
from canonical.message import CalculationRequest, ExecutionNotice, Role
from canonical.release.arithmetic import CONTEXT, find_amount_error, price_step
from canonical.release.comparison import Deviation, compare_claim, compare_terms, format_number
from canonical.release.evidence import Claim, Evidence, Portion, Statement
from canonical.release.finding import OWN_TERMS, Finding, Supplier, build_finding
from canonical.release.order_format import find_ignored_formats
from canonical.release.signed_rules import TradeRules, is_tolerated
from canonical.settlement.annotations import list_parts
from canonical.settlement.instruction import Movement, SettlementInstruction
from canonical.trade import BlockFigures, FundFigures, Side, Terms

_OTHER: Final = {Role.BROKER: Role.INVESTOR, Role.INVESTOR: Role.BROKER}
_COARSE_AVERAGE: Final = Decimal("0.0005")  # an average price rounded to four digits
_SUMMED_DECIMALS: Final = 8  # of the average of several execution reports


class ReleaseCheck:
    """The check of one revision of a trade. Each method returns the first fact that is not proven, if any."""

    def __init__(self, record: AgreedTrade, evidence: Evidence, rules: TradeRules) -> None:
        self._record, self._evidence, self._rules = record, evidence, rules
        self._funds = {fund.account.code: fund for fund in record.funds}
        self._findings = dict[str, Finding | None]()  # by fund: both sides' instructions rest on the same
        self._numbers = {part.id: number for number, part in enumerate(record.parts)}
        # Fewer decimals widen the bound for rounding, so they count only if both firms have signed them.
        self._decimals = rules.rules.average_price.decimals if rules.is_signed else None

        # Earlier matching versions carry no amendment over to other messages, so it excuses nothing there.
        amendments: list[Statement] = []
        self._rests_on_consents = False
        if rules.follows_amendments:
            amendments = evidence.list_amendments()
            self._rests_on_consents = evidence.rests_on_consents()

        # An amendment of single funds leaves the block's quantity, average and date as they were stated.
        fund_amendments = [one for one in amendments if self._amends_single_funds(one)]
        self._is_amended_by_fund = self._rests_on_consents or bool(fund_amendments)
        self._block_days = self._collect_block_days(amendments)
        self._fund_days = _index_fund_days(fund_amendments)

    def _amends_single_funds(self, amendment: Statement) -> bool:
        """Return whether an amendment is about single funds, and not about the whole block."""
        if amendment.block is None:
            return True
        # A firm that sends one message for each fund may state that fund as a block of its own.
        return len(list_parts(amendment)) == 1 and len(self._numbers) > 1

    def _collect_block_days(self, amendments: list[Statement]) -> set[date]:
        """Collect the settlement dates to which the broker's amended notices move all funds."""
        has_several_prices = len({part.figures.price.value for part in self._record.parts}) != 1
        days = set[date]()
        for amendment in amendments:
            if not isinstance(amendment, ExecutionNotice):
                continue
            # An execution report has the date of its last fill. Parts at other prices may be other fills,
            # which would then be instructed for a day that nobody has stated.
            if has_several_prices and self._evidence.is_execution_report(amendment):
                continue
            days.add(amendment.terms.settlement_date)
        return days

    def check_instruction(self, instruction: SettlementInstruction) -> Finding | None:
        """Check an instruction's fund, and that the instruction moves what is recorded for it."""
        fund = self._funds.get(code := instruction.account.code)
        if fund is not None and code not in self._findings:
            self._findings[code] = self.check_fund(fund)
        found = self._findings.get(code)
        # The firm can waive the finding about its own terms, which must therefore hide no other.
        is_proved = found is None or ("variant", OWN_TERMS) in found.values
        if is_proved and (fund is None or not _is_as_recorded(instruction, fund)):
            return build_finding("record", Supplier.BOTH)
        return found

    def check_fund(self, fund: AgreedFund) -> Finding | None:
        """Check the parts of one fund, and that all funds together make up the block."""
        with localcontext(CONTEXT):
            found = next(chain.from_iterable(map(self._check_part, fund.parts)), self._block_finding)
        return found or self._check_prices(fund) or self._check_own_terms(fund)

    def _check_own_terms(self, fund: AgreedFund) -> Finding | None:
        """Check that no bare affirmation has overruled the side or security of the investor's allocation."""
        for statement in self._evidence.list_overruled(fund.account):
            for deviation in compare_terms(fund.terms, statement.terms):
                if deviation.field in ("side", "instrument"):
                    found = _describe(deviation, None, fund.parts[0], Role.INVESTOR)
                    return found.model_copy(update={"values": (*found.values, ("variant", OWN_TERMS))})
        return None

    def _check_prices(self, fund: AgreedFund) -> Finding | None:
        """Check that no part stands in for another: the fund has as many prices as a side has stated."""
        stated = (self._evidence.list_stated(role, fund.account) for role in Role)
        counts = (len({one.figures.price.value for one in claims}) for claims in stated if claims)
        if len({part.figures.price.value for part in fund.parts}) < min(counts, default=0):
            return build_finding("record", Supplier.BOTH)
        return None

    @cached_property
    def _block_finding(self) -> Finding | None:
        """The finding if the funds lack the block's quantity ("sum") or, next, its price ("average").

        Each of the two figures passes if it fits any one of the blocks that `_list_blocks` gives.
        """
        blocks = self._list_blocks()
        settled = [(part.figures.quantity, part.figures.price) for part in self._record.parts]

        # Another broker settles a stepped-out fund, so the record has no part for it. It is in the block all
        # the same, at the block's price unless it has its own.
        stepped_out = self._evidence.list_stepped_out()
        allocated = settled + [(one.quantity, one.price or blocks[0].price) for one in stepped_out]
        quantity = total(units for units, _ in allocated)
        quantities = [quantity]

        # A broker's block may leave the stepped-out funds out, unless the record settles one of them too.
        settles_stepped_out = any(one.account.code in self._funds for one in stepped_out)
        if settled and not settles_stepped_out:
            quantities.append(total(units for units, _ in settled))

        # If a part is lost or counted twice, the custodians would move another quantity than was traded.
        if not any(block.quantity in quantities for block in blocks):
            values = {"recorded": format_number(quantity), "stated": format_number(blocks[0].quantity)}
            return build_finding("sum", Supplier.BOTH, **values)

        # Once only consents are in force, nobody states an average. Each part's price is still checked.
        if self._rests_on_consents:
            return None
        return self._check_average(blocks, allocated, settled)

    def _list_blocks(self) -> list[BlockFigures]:
        """List the blocks that the funds may add up to: at least one. A finding cites the first."""
        blocks: list[BlockFigures | None] = []
        for role in Role:
            blocks += [one.block for one in self._evidence.list_statements(role)]

        # A side that sends one message for each fund, or for each execution, states its total only as a sum.
        blocks += [self._evidence.sum_single_funds(role) for role in Role]
        blocks.append(self._evidence.sum_executions())
        stated = [one for one in blocks if one is not None]

        # Single confirmations and their affirmations state no block, so only the record has one.
        if not stated:
            return [self._record.block]

        # Nobody restates the total or the average when single funds are amended or cancelled by consent.
        is_resized = self._rules.follows_amendments and self._evidence.has_agreed_cancellation()
        if self._is_amended_by_fund or is_resized:
            return [*stated, self._record.block]

        # The report of an order with several blocks has only the order's total, which proves this share.
        if self._adds_up_to_order:
            return [*stated, self._record.block]
        return stated

    def _check_average(
        self, blocks: list[BlockFigures], allocated: list[Portion], settled: list[Portion]
    ) -> Finding | None:
        """Check that the parts' prices average to the price of any one block, which finds a mistyped price.

        allocated: all parts. settled: the same without the stepped-out ones.
        """
        average = _average_price(allocated)
        averages = [average]
        # Firms state the average with the stepped-out funds or without them, and both are right.
        if settled:
            averages.append(_average_price(settled))

        parts = [part.figures for part in self._record.parts]
        for candidate, block in product(averages, blocks):
            if self._is_average(candidate, block, parts):
                return None

        # A bond's price is kept for one unit of face amount, but the firms know it in percent.
        scale = 100 if self._record.terms.bond is not None else 1
        recorded = format_number(round(average * scale, 8))
        stated = format_number(round(blocks[0].price.value * scale, 8))
        return build_finding("average", Supplier.BOTH, recorded=recorded, stated=stated)

    def _is_average(self, average: Decimal, block: BlockFigures, parts: list[FundFigures]) -> bool:
        rules, prices = self._rules.rules, {one.price for one in parts}
        bound = max(price_step(one, self._record.terms, self._decimals) for one in (block.price, *prices))
        if len(prices) > 1 and not rules.agreeing.confirm_by_calculation:  # the broker has seen each price
            bound = max(bound, average * _COARSE_AVERAGE)
        if abs(average - block.price.value) < bound:
            return True
        return self._rules.is_signed and is_tolerated(rules.compare.fund.price, block.price.value, average)

    def _check_part(self, part: AgreedPart) -> Iterator[Finding]:
        """Yield all that is not proven about one part. The firms are shown only the first finding."""
        figures = part.figures

        # A fund must have the block's side, security and dates. An amendment of single funds may give it a
        # settlement date of its own, but only one: all its parts settle in one instruction.
        days = {one.terms.settlement_date for one in self._funds[figures.account.code].parts}
        may_have_own_date = self._is_amended_by_fund and len(days) <= 1
        for deviation in compare_terms(part.terms, self._record.terms):
            if deviation.field == "settlement_date" and may_have_own_date:
                continue
            yield _describe(deviation._replace(code="terms"), Role.BROKER, part)

        # Both sides can agree on an amount with a digit too many, as when one affirms the other's mistake.
        error = find_amount_error(figures, part.terms, self._decimals)
        if error is not None:
            recorded = f"{format_number(error.stated)} {error.currency}"
            expected = f"{format_number(error.expected)} {error.currency}"
            yield _describe(Deviation(error.field, recorded, expected, "amount"), None, part)

        # No firm pays or delivers on figures that it has not stated, accepted or signed the rules for.
        for role in Role:
            if (finding := self._check_side(part, role)) is not None:
                yield finding

        # The broker may name the currency of payment only for its block, where no fund's figures show it.
        paid_currency = (figures.settlement_amount or figures).net.currency
        for statement in self._evidence.list_statements(Role.BROKER):
            wanted = statement.block.settlement_currency if statement.block is not None else None
            if wanted and wanted != paid_currency:
                yield _describe(Deviation("settlement_currency", paid_currency, wanted), None, part)

        # An amount within both sides' tolerances can still be nobody's, if the record was built wrongly.
        if not self._has_origin(part):
            yield build_finding("record", Supplier.BOTH)

        # The amounts cannot be checked against a price in another currency, so nothing above proves them.
        price_currency, currency = figures.price.currency, figures.net.currency
        if price_currency != currency:
            yield build_finding("price_currency", Supplier.BOTH, stated=price_currency, currency=currency)

    def _check_side(self, part: AgreedPart, role: Role) -> Finding | None:
        if (deviation := self._find_deviation(part, role)) is None:
            return None
        if deviation.code == "order_format":
            return self._ignored_formats[part.id]
        return _describe(deviation, role if deviation.code == "unstated" else None, part, role)

    def _find_deviation(self, part: AgreedPart, role: Role) -> Deviation | None:
        """Return None if anything binds a side to a part; otherwise the deviation of what comes nearest."""
        attempts = self._compare_side(part, role)
        if self._evidence.accepts_counterparty(role, part.figures.account):
            attempts = chain(attempts, self._compare_side(part, _OTHER[role]))
        failed = []
        for deviations in attempts:
            if not deviations:
                return None
            failed.append(deviations)
        return min(failed, key=len)[0] if failed else _unstated("net", part.figures.net.amount)

    def _compare_side(self, part: AgreedPart, role: Role) -> Iterator[list[Deviation]]:
        """Yield one list of a part's deviations for each thing that could bind a side to it.

        One empty list is enough to bind the side. If no list is yielded, nothing binds it.
        """
        account, agreeing = part.figures.account, self._rules.rules.agreeing

        # A side is bound by the amounts that it has stated, and by the counterparty's that it has affirmed.
        # Its earlier amounts count too where only consents are in force, as these have no figures.
        stated = self._evidence.list_stated(role, account)
        superseded = self._evidence.list_superseded(role, account) if self._rests_on_consents else []
        for claim in chain(stated, superseded, self._evidence.iter_affirmed(role, account)):
            yield self._compare_with_claim(part, role, claim)

        # A side that adopts the calculation makes those amounts its own, whatever it has stated.
        adoption = self._evidence.find_adoption(role, account)
        if adoption is not None:
            yield list(self._compare_adopted(part, role, adoption))
            return

        # No rule speaks for a side that has stated amounts, or it would settle against its own figures.
        if stated:
            return

        # The rules may let the calculation confirm for the broker, or affirm for the investor. Nobody at that
        # firm has then seen the amounts, so their inputs need proof too.
        trusts_calculation = agreeing.confirm_by_calculation if role is Role.BROKER else agreeing.auto_affirm
        if trusts_calculation:
            yield [*self._compare_inputs(part, role), *self._compare_calculated(part, role)]
            return

        # Some brokers accept an allocation as soon as its block fits. So an acceptance confirms the amounts
        # only if the rules say so.
        if role is Role.BROKER and agreeing.confirm_by_acceptance:
            for claim in self._evidence.list_accepted(account):
                yield list(self._compare_accepted(part, claim))

    def _compare_with_claim(self, part: AgreedPart, role: Role, claim: Claim) -> list[Deviation]:
        """List a part's deviations from amounts that a side has stated or affirmed."""
        deviations = list(compare_claim(Claim(part.terms, part.figures), claim, role, self._rules))
        # An agreed amendment moves the date without a new message for each fund, so the claim's is outdated.
        if self._has_amended_date(part):
            deviations = [one for one in deviations if one.field != "settlement_date"]
        return [*deviations, *self._compare_conversion(part, claim)]

    def _has_amended_date(self, part: AgreedPart) -> bool:
        """Return whether an agreed amendment of the whole block, or of this very part, states its date."""
        day, figures = part.terms.settlement_date, part.figures
        prices = self._fund_days.get((figures.account.code, day), ())
        is_only = len(self._funds[figures.account.code].parts) == 1
        return day in self._block_days or any(
            is_only or (one is not None and one.value == figures.price.value) for one in prices
        )

    def _compare_accepted(self, part: AgreedPart, claim: Claim) -> Iterator[Deviation]:
        """Compare a part with the broker's notice, and with the amounts in an allocation that it accepted."""
        yield from self._compare_stated_terms(part, Role.BROKER)
        yield from compare_claim(Claim(part.terms, part.figures), claim, Role.BROKER, self._rules)
        if not self._rules.is_signed:
            yield _unstated("net", part.figures.net.amount)._replace(code="unsigned")

    def _compare_conversion(self, part: AgreedPart, claim: Claim) -> Iterator[Deviation]:
        """Yield a converted amount that a side has neither stated nor, by signed rules, left to the other."""
        converted, compared = part.figures.settlement_amount, self._rules.rules.compare.second_currency
        is_waived = self._rules.is_signed and compared is not None and not compared.settlement_amount.compares
        if converted is not None and claim.figures.settlement_amount is None and not is_waived:
            yield _unstated("settlement_amount", converted.net.amount)

    def _compare_adopted(
        self, part: AgreedPart, role: Role, adoption: CalculationRequest
    ) -> Iterator[Deviation]:
        """Compare a part with the terms that a side has stated, and the calculation that it has adopted."""
        calculation = self._calculation

        # An adoption may move the side's settlement date, to the calculated one or to one that either side
        # has stated. Any other day is nobody's.
        known_days = set[date]()
        for author in Role:
            known_days.update(one.terms.settlement_date for one in self._evidence.list_statements(author))
        if calculation is not None and calculation.settlement_date is not None:
            known_days.add(calculation.settlement_date)

        for deviation in self._compare_stated_terms(part, role):
            if deviation.field == "settlement_date" and part.terms.settlement_date in known_days:
                continue
            yield deviation

        # An adoption that names the calculated total shows that the firm has seen these very amounts.
        has_stated_total = calculation is not None and adoption.net == calculation.totals.net
        yield from self._compare_calculated(part, role, has_stated_total=has_stated_total)

    def _compare_stated_terms(self, part: AgreedPart, role: Role) -> list[Deviation]:
        account = part.figures.account
        terms = [one.terms for one in self._evidence.list_statements(role, account)]
        terms += (one.terms for one in self._evidence.iter_affirmed(role, account))
        nothing = [_unstated("quantity", part.figures.quantity)]
        return min((list(compare_terms(part.terms, one)) for one in terms), key=len, default=nothing)

    def _compare_inputs(self, part: AgreedPart, role: Role) -> Iterator[Deviation]:
        """Yield the inputs that a side has not stated, where the calculation speaks for it unasked.

        The firm has signed a tariff, and not whatever the counterparty puts into the calculation.
        """
        figures = part.figures

        # A side that has accepted the counterparty's amendment of the block need not restate its terms.
        accepted = self._evidence.list_accepted_blocks(role) if self._rules.follows_amendments else []
        has_accepted_terms = any(not list(compare_terms(part.terms, one.terms)) for one in accepted)
        if not has_accepted_terms:
            yield from self._compare_stated_terms(part, role)

        # A bond's factor scales the whole amount, so the counterparty must not choose it alone.
        statements = self._evidence.list_statements(role) + accepted
        factor = _get_factor(part.terms)
        stated_factors = {_get_factor(one.terms) for one in statements}
        if factor != 1 and factor not in stated_factors:
            yield _unstated("factor", factor)

        # Interest that is not calculated from the bond's coupon is only the counterparty's figure.
        interest = figures.accrued.amount if figures.accrued is not None else Decimal(0)
        has_coupon = self._calculation is not None and self._calculation.days_accrued is not None
        if interest != 0 and not has_coupon:
            yield _unstated("accrued", interest)

        # The rules have no exchange rate, so they never prove an amount in a second currency.
        if figures.settlement_amount is not None:
            yield _unstated("settlement_amount", figures.settlement_amount.net.amount)

        yield from self._compare_input_price(part, role, statements)

    def _compare_input_price(
        self, part: AgreedPart, role: Role, statements: list[Statement]
    ) -> Iterator[Deviation]:
        """Yield a deviation if a side has stated prices for the block, and none of them fits a part."""
        prices = [one.block.price for one in statements if one.block is not None]

        if role is Role.BROKER:
            # An order's report has only the average of all its blocks, which proves them if they add up.
            if self._adds_up_to_order:
                return
            # Of several execution reports, none has the block's price: only their average counts.
            executed = self._evidence.sum_executions()
            if executed is not None:
                average = round(executed.price.value, _SUMMED_DECIMALS)
                # The block may have it rounded, since the broker has stated no average of its own.
                if self._is_rounded_in_block(average):
                    average = self._record.block.price.value
                prices = [executed.price.model_copy(update={"value": average})]

        # A side without a block has no price that the record could contradict.
        if not prices:
            return
        if any(self._is_stated_price(one, part, role) for one in prices):
            return
        recorded = f"{format_number(part.figures.price.value)} {part.figures.price.currency}"
        stated = f"{format_number(prices[0].value)} {prices[0].currency}"
        yield Deviation("price", recorded, stated)

    def _is_rounded_in_block(self, average: Decimal) -> bool:
        """Return whether the block's price is an average, rounded to at least the rules' decimals."""
        decimals = self._rules.rules.average_price.decimals
        if self._record.terms.bond is not None:
            decimals += 2  # the rules count those of the percentage
        return abs(average - self._record.block.price.value).scaleb(decimals) < 1

    @cached_property
    def _adds_up_to_order(self) -> bool:
        """Whether the block and its order's other ones have the reported quantity and value."""
        sources, block = self._record.order_sources, self._record.block
        if not sources or (order := self._evidence.read_order(sources)) is None:
            return False
        executed, parts = order[0], [(block.quantity, block.price), *order[1]]
        quantity = total(units for units, _ in parts)
        gap = abs(total(units * price.value for units, price in parts) / quantity - executed.price.value)
        return (
            quantity == executed.quantity
            and all(price.currency == executed.price.currency for _, price in parts)
            and gap < price_step(executed.price, self._record.terms, self._decimals)
        )

    def _is_stated_price(self, stated: Price, part: AgreedPart, role: Role) -> bool:
        """Return whether a side's block has the recorded average price, or else the part's own."""
        pair = (stated.value, self._record.block.price.value)
        broker, investor = pair if role is Role.BROKER else pair[::-1]
        is_near = is_tolerated(self._rules.rules.compare.block.price, broker, investor)
        return stated.currency == part.figures.price.currency and (
            is_near or stated.value == part.figures.price.value
        )

    def _compare_calculated(
        self, part: AgreedPart, role: Role, *, has_stated_total: bool = False
    ) -> Iterator[Deviation]:
        """Yield a part's deviations from the calculation, and at most one reason why that binds nobody.

        has_stated_total: the side has adopted the calculation, and has named its total in doing so.
        """
        figures, number = part.figures, self._numbers[part.id]

        # The calculation takes its quantities from the record, so only a message can prove them.
        quantities = {one.quantity for one in self._evidence.list_allocations(figures.account)}
        if figures.quantity not in quantities:
            yield _unstated("quantity", figures.quantity)

        # If the rules give no amounts for this trade, nothing stands in for the side's own.
        unproven_net = _unstated("net", figures.net.amount)
        if self._calculation is None:
            yield unproven_net
            return

        calculated = self._calculation.funds[number]
        yield from compare_claim(Claim(part.terms, figures), Claim(part.terms, calculated), role, self._rules)

        # A firm that has named the total has agreed to the amounts themselves, whichever rules gave them.
        if has_stated_total:
            return

        if not self._rules.is_signed:
            # A tariff binds a firm only once both firms have signed it.
            yield unproven_net._replace(code="unsigned")
        elif self._covered is None or self._covered.funds[number].net != calculated.net:
            # The amount depends on a number for another currency, such as a minimum of 2,000 yen in pounds.
            yield unproven_net._replace(code="tariff_currency")
        elif part.id in self._ignored_formats:
            # A stated order format selects another tariff, so the firm has signed no such amount.
            yield unproven_net._replace(code="order_format")

    def _has_origin(self, part: AgreedPart) -> bool:
        """Return whether a part's net amount is exactly a stated or the calculated one, not just near."""
        figures = part.figures
        allocations = self._evidence.list_allocations(figures.account)
        stated = [one for one in allocations if isinstance(one, FundFigures)]

        # The node converts nothing, so some message must have an amount in a second currency for this fund.
        is_conversion_stated = any(one.settlement_amount is not None for one in stated)
        if figures.settlement_amount is not None and not is_conversion_stated:
            return False

        # A part takes all its figures from one source: either side's message, or else the calculation.
        if any(one.net == figures.net for one in stated):
            return True
        if self._calculation is None:
            return False
        calculated = self._calculation.funds[self._numbers[part.id]]
        return calculated.net == figures.net

    @cached_property
    def _calculation(self) -> Calculation | None:
        return self._rules.calculate(self._record)

    @cached_property
    def _ignored_formats(self) -> dict[str, Finding]:
        return find_ignored_formats(self._record, self._evidence, self._rules)

    @cached_property
    def _covered(self) -> Calculation | None:
        return self._rules.calculate(self._record, covered_only=True)


def _index_fund_days(amendments: list[Statement]) -> dict[tuple[str, date], list[Price | None]]:
    """Index the prices of amended parts by fund code and settlement date. None: the part states no price."""
    prices: dict[tuple[str, date], list[Price | None]] = {}
    for amendment in amendments:
        for part in list_parts(amendment):
            key = (part.account.code, amendment.terms.settlement_date)
            prices.setdefault(key, []).append(part.price)
    return prices


def _is_as_recorded(instruction: SettlementInstruction, fund: AgreedFund) -> bool:
    """Return whether an instruction moves exactly what a fund's parts record.

    The parts are added up again here, because the instruction was built from the fund's own totals.
    """
    if instruction.quantity != total(part.figures.quantity for part in fund.parts):
        return False

    # The custodian pays the amount in the settlement currency, where a part has one.
    payments = [(part.figures.settlement_amount or part.figures).net for part in fund.parts]
    if instruction.net.amount != total(one.amount for one in payments):
        return False
    # A sum over several currencies can be the right number, and still the wrong money.
    if any(one.currency != instruction.net.currency for one in payments):
        return False

    # Another fund's part would settle on this fund's account.
    if any(part.figures.account.code != instruction.account.code for part in fund.parts):
        return False

    # The side is always the investor's, so the broker receives the securities when the investor sells.
    buyer = Role.INVESTOR if instruction.terms.side is Side.BUY else Role.BROKER
    is_buyer = instruction.role is buyer
    is_receiving = instruction.movement is Movement.RECEIVE
    if is_buyer != is_receiving:
        return False

    # The first part stands for all: `_check_part` holds a fund whose parts differ in their terms.
    differences = list(compare_terms(instruction.terms, fund.parts[0].terms))
    return not differences


def _average_price(portions: list[Portion]) -> Decimal:
    """Return the average price of parts, weighted by quantity and not rounded."""
    value = total(units * price.value for units, price in portions)
    return value / total(units for units, _ in portions)


def _describe(one: Deviation, supplier: Role | None, part: AgreedPart, party: Role = Role.BROKER) -> Finding:
    """Build the finding for a deviation. supplier: None for both sides. party: whose statement deviates."""
    return build_finding(
        one.code,
        Supplier(supplier.value) if supplier is not None else Supplier.BOTH,
        figure=one.field,
        recorded=one.recorded,
        stated=one.stated,
        firm=party.value,
        currency=part.figures.net.currency,
    )


def _unstated(field: str, value: Decimal) -> Deviation:
    return Deviation(field, format_number(value), "", "unstated")


def _get_factor(terms: Terms) -> Decimal:
    return (terms.bond.factor if terms.bond is not None else None) or Decimal(1)
