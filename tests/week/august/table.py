"""The manager that sends a table of its slips several times a day."""

import csv
import io
from decimal import Decimal

from august.diary import DAYS
from august.markets import add_business_days, moment
from august.system import System, plain

HEADINGS = (
    *("レコード区分", "処理区分", "伝票番号", "元伝票番号", "注文番号", "約定日", "受渡日"),
    *("ファンドコード", "証券会社コード", "銘柄コード", "ISINコード", "銘柄名", "売買区分"),
    *("数量", "単価", "通貨", "約定金額", "手数料", "消費税", "現地諸費用", "受渡金額"),
)
CUT_OFFS = ("09:00", "12:30", "16:15", "18:00")
YEN_RATES = {"HKD": Decimal("19.24"), "AUD": Decimal("101.37")}


def _money_columns(contract):
    tax = contract.fees.get("CONSUMPTION_TAX", 0)
    return {
        "数量": f"{contract.quantity:,}",
        "単価": f"{Decimal(plain(contract.price)):,}",
        "約定金額": f"{contract.gross:,}",
        "手数料": f"{contract.commission:,}",
        "消費税": f"{tax:,}",
        "現地諸費用": f"{sum(contract.fees.values()) - tax:,}",
        "受渡金額": f"{contract.net:,}",
    }


class TradeTable(System):
    """Shirasagidai's fund accounting system, which reverses and rebooks a whole order to correct it."""

    def write_week(self):
        """Return the week's files."""
        messages, waiting = [], self.updates()
        for day in DAYS:
            for clock in CUT_OFFS:
                at = moment(day, clock, self.firm.zone)
                due = [update for update in waiting if update.at <= at]
                waiting = waiting[len(due) :]
                if due or clock == CUT_OFFS[-1]:
                    messages.append(self._cut_file(day, clock, due))
        return messages

    def _cut_file(self, day, clock, updates):
        at = moment(day, clock, self.firm.zone)
        rows = [row for update in updates for row in self._slips(update)]
        if clock == CUT_OFFS[-1]:
            rows += self._currency_deals(day, at)
        text = io.StringIO()
        writer = csv.DictWriter(text, HEADINGS)
        writer.writeheader()
        writer.writerows([*rows, {"レコード区分": "合計", "数量": len(rows)}])
        name = f"SAM_TRD_{day:%Y%m%d}_{clock.replace(':', '')}.csv"
        return self.send(at, text.getvalue().encode(self.firm.encoding), [u.block for u in updates], name)

    def _next_slip(self):
        return f"D27{41_800 + next(self.serials):06d}"

    def _slips(self, update):
        block = update.block
        old = self.live.get(block, {})
        rows = [
            row
            | {"処理区分": "取消", "伝票番号": block.record(self._next_slip()), "元伝票番号": row["伝票番号"]}
            for row in old.values()
        ]
        self.live[block] = {
            fund: self._slip(block, contract) | {"元伝票番号": old.get(fund, {}).get("伝票番号")}
            for fund, contract in self.contracts(block, update.after).items()
        }
        return [*rows, *self.live[block].values()]

    def _slip(self, block, contract):
        return _money_columns(contract) | {
            "レコード区分": "約定",
            "処理区分": "新規",
            "伝票番号": block.record(self._next_slip()),
            "注文番号": self.order_id(block),
            "約定日": block.trade_date.strftime(self.firm.date_format),
            "受渡日": contract.settlement_date.strftime(self.firm.date_format),
            "ファンドコード": contract.fund,
            "証券会社コード": self.counterparty(block),
            "銘柄コード": block.security.ticker,
            "ISINコード": block.security.isin,
            "銘柄名": block.security.name,
            "売買区分": "買" if block.buys else "売",
            "通貨": block.security.currency,
        }

    def _currency_deals(self, day, at):
        """List the deals that cover each fund's net need of a foreign currency for the day's trades."""
        needs = {}
        for block in self.blocks:
            if block.trade_date == day and block.security.currency in YEN_RATES:
                for fund, contract in self.contracts(block, block.terms_at(self.firm.code, at)).items():
                    key = fund, block.security.currency
                    needs[key] = needs.get(key, 0) + (contract.net if block.buys else -contract.net)
        return [self._currency_deal(day, *key, amount) for key, amount in needs.items()]

    def _currency_deal(self, day, fund, currency, amount):
        return {
            "レコード区分": "為替",
            "処理区分": "新規",
            "伝票番号": self._next_slip(),
            "約定日": day.strftime(self.firm.date_format),
            "受渡日": add_business_days(day, 2).strftime(self.firm.date_format),
            "ファンドコード": fund,
            "銘柄名": f"{currency}/JPY",
            "売買区分": "買" if amount > 0 else "売",
            "数量": f"{abs(amount):,}",
            "単価": YEN_RATES[currency],
            "通貨": "JPY",
            "受渡金額": f"{int(abs(amount) * YEN_RATES[currency]):,}",
        }
