"""The settings of the web page for users: the section [page] of node.toml."""

from collections.abc import Container, Iterator
from decimal import Decimal
from enum import StrEnum
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path
from typing import Annotated

from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    IPvAnyNetwork,
    field_validator,
    model_validator,
)

from adapters.settings_text import HOST, pattern_validator
from canonical.amounts import Currency
from canonical.identifiers import Lei
from node.consortium.setup.addresses import MailAddress, WebAddress

CLOSED = ConfigDict(frozen=True, extra="forbid")  # so that a misspelt name is an error
Port = Annotated[int, Field(ge=1, le=65535)]
PageAddress = Annotated[
    str,
    pattern_validator(
        r"https?://[^/?#@\s]+", "write only the scheme, host and port, such as https://page.sp1.example"
    ),
]
HeaderName = Annotated[
    str, pattern_validator(r"[A-Za-z0-9-]{1,64}", "write the name of a header, such as X-Forwarded-Email")
]
SignOutUrl = Annotated[
    str,
    pattern_validator(
        r"(https?://[A-Za-z0-9.:\[\]-]+)?/[A-Za-z0-9._~%?][A-Za-z0-9._~%/?&=:+@-]*",
        "write a path or an address with a path, percent-encoded, such as /oauth2/sign_out",
    ),
]
Limit = Annotated[Decimal, Field(ge=0)]
EVERYWHERE = frozenset({"", "0.0.0.0", "::", "[::]"})  # noqa: S104 - hosts that mean all interfaces


class Act(StrEnum):
    """The kinds of action that a user can take on a trade on the web page."""

    ACCEPT = "accept"  # the counterparty's figures instead of one's own
    AFFIRM = "affirm"  # the broker's figures, where there are none of one's own
    CONFIRM = "confirm"  # the investor's figures, by a broker that has none of its own
    CONSENT = "consent"  # to a change of an agreed trade
    CANCEL = "cancel"  # consent to the counterparty's cancellation
    REFUSE = "refuse"
    CORRECT = "correct"  # edit one's own figures
    WITHDRAW = "withdraw"  # cancel one's own trade
    DISPUTE = "dispute"  # reject the counterparty's trade: "not our trade"
    RETRACT = "retract"  # take back one's own dispute, or request to change an agreed trade
    PAIR = "pair"  # correct one's own trade so that it pairs with a likely partner
    RELEASE = "release"  # have the custodian settle the instructions that it has on hold
    REINSTRUCT = "reinstruct"  # amend an agreed trade to the present SSIs, which replaces its instructions
    RECALCULATE = "recalculate"  # amend an agreed trade to corrected rules or a corrected calendar
    FURTHER_TRADE = "further_trade"  # a possible duplicate is a trade of its own
    REPLACE_EARLIER = "replace_earlier"  # it is not: withdraw the earlier trade
    CUSTODIAN_CANCELLED = "custodian_cancelled"  # the custodian has cancelled or reversed instructions
    APPROVE_DETAILS = "approve_details"  # instruct settlement details that contradict the firm's SSI
    CONFIRM_DATE = "confirm_date"  # instruct a settlement date on which the market is closed
    NOT_INSTRUCTED = "not_instructed"  # release a late trade: the firm has not instructed it by hand
    INSTRUCTED_BY_HAND = "instructed_by_hand"  # it has: nothing is ever sent for the trade
    CONFIRM_FIGURES = "confirm_figures"  # the agreed figures are right, although a message contradicts them
    ANOTHER_TRADE = "another_trade"  # a message that seems to contradict them is about another trade
    TAKE_OVER = "take_over"  # withdraw instructions that wait for a link, to send them by hand


class ApprovalSettings(BaseModel):
    """A four-eyes rule: which of an institution's actions a second user must approve before sending.

    acts: the kinds of action, however they are sent (node.workflow.trade_actions.effect); all if empty.
    above: the threshold for the trade's amount, before or after the action, by currency.
    """

    model_config = CLOSED

    institution: Lei
    acts: tuple[Act, ...] = ()
    above: dict[Currency, Limit] = {}

    @field_validator("above", mode="before")
    @classmethod
    def _require_currencies(cls, given: object) -> object:
        """Refuse one number for all currencies: a limit that is meant in yen would let dollars pass."""
        if given in (0, "0"):  # the same in every currency
            return {}
        if not isinstance(given, dict):
            raise ValueError("give each currency its limit, as in above = { JPY = 25000000, USD = 150000 }")
        return given

    def limit_in(self, currency: str) -> Decimal:
        """Return the amount from which an action needs approval: zero in a currency that is not listed."""
        return self.above.get(currency, Decimal(0))


class ProxySettings(BaseModel):
    """An OpenID Connect proxy in front of the web page. The user that it names is signed in.

    addresses: from which it connects. name_header: carries the user's name. secret_header: authenticates the
    proxy with the contents of secret_file. sign_out_url: ends a browser's session at the proxy.
    """

    model_config = CLOSED

    addresses: Annotated[tuple[IPvAnyNetwork, ...], Field(min_length=1)] = (
        IPv4Network("127.0.0.1"),
        IPv6Network("::1"),
    )
    name_header: HeaderName
    secret_header: HeaderName = "X-Yakujo-Proxy"  # noqa: S105 - a header name, not a secret
    secret_file: Path
    sign_out_url: SignOutUrl | None = None


class PageSettings(BaseModel):
    """The settings of the web page's server. Any address other than loopback needs the certificate.

    addresses: the URLs that browsers use, if not host and port; users are given the first. idle_hours,
    hours_max: a session's idle and absolute limits. operators_see: LEIs of the institutions that let this
    SP's operators see their trade figures. approvals: four-eyes rules; none by default. support_email:
    where users ask this SP about a held instruction. guest_mail_from: the sender of mail to guests, which
    goes through the server of [alarms.mail]; without it, guests cannot sign in. webhooks: the URLs at or
    below which a firm may add a webhook for its notices; none by default. remind_minutes: how long before an
    open item's deadline its notice comes again.
    """

    model_config = CLOSED

    host: Annotated[str, HOST] = "127.0.0.1"
    port: Port
    certificate_file: Path | None = None
    key_file: Path | None = None
    addresses: tuple[PageAddress, ...] = ()
    idle_hours: Annotated[float, Field(gt=0, le=24)] = 4.0
    hours_max: Annotated[float, Field(gt=0, le=168)] = 12.0
    operators_see: tuple[Lei, ...] = ()
    proxy: ProxySettings | None = None
    approvals: tuple[ApprovalSettings, ...] = ()
    support_email: MailAddress | None = None
    guest_mail_from: MailAddress | None = None
    webhooks: tuple[WebAddress, ...] = ()
    remind_minutes: Annotated[int, Field(ge=15, le=1_440)] = 60

    @model_validator(mode="after")
    def _has_a_name(self) -> "PageSettings":
        if self.host in EVERYWHERE and not self.addresses:
            raise ValueError(
                "addresses: list the URLs at which browsers reach the page, such as"
                ' ["https://page.sp1.example"]'
            )
        return self

    def check_approvals(self, institutions: Container[str]) -> Iterator[str]:
        """Yield an error for each approval rule whose LEI is not among the network's `institutions`."""
        for lei in dict.fromkeys(rule.institution for rule in self.approvals):
            if lei not in institutions:
                yield (
                    f"[[page.approvals]]: institution: {lei} is not in this network, as far as this node"
                    " knows, so the rule has no effect: correct the LEI"
                )
