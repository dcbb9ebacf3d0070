"""The settings of the page that people open: the section [page] of node.toml."""

from collections.abc import Container, Iterator
from decimal import Decimal
from enum import StrEnum
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field, IPvAnyNetwork, model_validator

from adapters.settings_text import HOST, like
from canonical.identifiers import Lei

CLOSED = ConfigDict(frozen=True, extra="forbid")  # so that a misspelt name is an error
Port = Annotated[int, Field(ge=1, le=65535)]
PageAddress = Annotated[
    str, like(r"https?://[^/?#@\s]+", "write scheme, name and port alone, such as https://page.sp1.example")
]
HeaderName = Annotated[
    str, like(r"[A-Za-z0-9-]{1,64}", "write the name of a header, such as X-Forwarded-Email")
]
SignOutUrl = Annotated[
    str,
    like(
        r"(https?://[A-Za-z0-9.:\[\]-]+)?/[A-Za-z0-9._~%?][A-Za-z0-9._~%/?&=:+@-]*",
        "write a path or an address with a path, percent-encoded, such as /oauth2/sign_out",
    ),
]
EVERYWHERE = frozenset({"", "0.0.0.0", "::", "[::]"})  # noqa: S104 - as hosts: all addresses of this machine


class Act(StrEnum):
    """What a person does about a trade on the page."""

    ACCEPT = "accept"  # the other side's figures, in the place of one's own
    AFFIRM = "affirm"  # the broker's figures, where there are none of one's own
    CONFIRM = "confirm"  # the same, as the broker says it of the investor's
    CONSENT = "consent"  # to a change of an agreed trade
    CANCEL = "cancel"  # the same, where the other side takes back all of it
    REFUSE = "refuse"
    CORRECT = "correct"  # one's own figures, typed over


class ApprovalSettings(BaseModel):
    """What a second person has to approve before it is sent for an institution.

    acts: kinds of action, however they are sent (node.acts.effect); everything if empty. above: the trade's
    amount, before or after, from which on, in its currency.
    """

    model_config = CLOSED

    institution: Lei
    acts: tuple[Act, ...] = ()
    above: Annotated[Decimal, Field(ge=0)] = Decimal(0)


class ProxySettings(BaseModel):
    """An OpenID Connect proxy in front of the page: whoever it names is signed in.

    addresses: from which it connects. name_header: where it writes the person's name. secret_header: where it
    proves itself, with what stands in secret_file. sign_out_url: where a browser ends its session at the
    proxy.
    """

    model_config = CLOSED

    addresses: Annotated[tuple[IPvAnyNetwork, ...], Field(min_length=1)] = (
        IPv4Network("127.0.0.1"),
        IPv6Network("::1"),
    )
    name_header: HeaderName
    secret_header: HeaderName = "X-Yakujo-Proxy"  # noqa: S105 - its name alone
    secret_file: Path
    sign_out_url: SignOutUrl | None = None


class PageSettings(BaseModel):
    """Where the page for people is served. Any other address than loopback needs the certificate.

    addresses: how browsers reach it where that is not host and port; the first is what people are told.
    idle_hours, hours_max: after which a person has to sign in again: without a click, and in any case.
    operators_see: LEIs of the institutions that let this SP's operators see figures of their trades.
    approvals: what needs two pairs of eyes; nothing if not given.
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

    @model_validator(mode="after")
    def _has_a_name(self) -> "PageSettings":
        if self.host in EVERYWHERE and not self.addresses:
            raise ValueError('addresses: say how browsers reach the page, as ["https://page.sp1.example"]')
        return self

    def check_approvals(self, institutions: Container[str]) -> Iterator[str]:
        """Yield a fault for each rule that protects nobody. institutions: the LEIs of the network."""
        for lei in dict.fromkeys(rule.institution for rule in self.approvals):
            if lei not in institutions:
                yield (
                    f"[[page.approvals]]: institution: {lei} is not in this network, as far as this node "
                    "knows, so the rule protects nobody: correct the LEI"
                )
