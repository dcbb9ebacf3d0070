"""Merge a list with the stored records. Nothing is deleted: a code that moves or is replaced gets an end.

A ticker moves only with an explicit date, because a list of holdings may name a preferred share by its
issuer's ticker. Without a date both securities have it, and a trade that states nothing else waits.

A row contests no ticker if it seems to be the issuer's bond or preferred share: its name has a mark such as
PFD, MTN or 4.5%, or over a tenth of the list's tickers have several ISINs. `valid_from` still moves it.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from functools import cached_property

from node.consortium.securities.cross_reference import CrossReferenceWriter
from node.consortium.securities.descriptions import SENIOR_NAME, compare_names
from node.consortium.securities.directory import CODE_LENGTHS, SecurityDirectory
from node.consortium.securities.markets import JAPAN
from node.consortium.securities.record import (
    BLOOMBERG,
    BY_MARKET,
    LOCAL,
    NO_END,
    TICKER,
    Listing,
    SecurityRecord,
    shorten_japan_code,
)


class ListMerger:
    """Computes the records after an import. since: the first trade date of changes that state none.

    is_dated: the operator has stated `since`.
    before, after: the stored and the merged form of each record that the list touches.
    """

    def __init__(
        self,
        stored: CrossReferenceWriter,
        voted: SecurityDirectory,
        listed: Mapping[str, SecurityRecord],
        since: date,
        *,
        is_dated: bool,
    ) -> None:
        self._stored, self._voted, self._listed, self._since = stored, voted, listed, since.isoformat()
        self._is_dated = is_dated
        self._claims: list[tuple[str, Listing]] = []  # of tickers that another security has
        self.before: dict[str, SecurityRecord | None] = {}
        self.after: dict[str, SecurityRecord] = {}
        self.warnings: list[str] = []

    def merge(self, new: SecurityRecord) -> None:
        """Merge one record of the list. An empty value keeps the stored one."""
        old = self._load(new.isin)
        if old == new and not (self._is_dated or any(one.since for one in new.listings)):
            return  # with a date, even an unchanged row decides a contest
        listings = list(old.listings)
        for stated in new.listings:
            if holder := self._find_issuers_share(new, stated):
                cause = f"{new.isin} may be a bond or preferred share, so {stated.code} stays with {holder}"
                self.warnings.append(f"{cause}: to move it, give the row a valid_from")
            else:
                listings = self._add_listing(new, stated, listings)
        is_bond = old.kind.endswith("bond")
        is_retyped = new.kind or new.quantity_type == ("units" if is_bond else "face_amount")
        kind = new.kind if is_retyped else old.kind
        self.after[new.isin] = SecurityRecord(
            new.isin,
            new.name or old.name,
            new.english_name or old.english_name,
            kind,
            "" if kind else new.quantity_type or old.quantity_type,
            (new.coupon or old.coupon) if kind.endswith("bond") else "",
            tuple(listings),
        )

    def describe_contests(self) -> Iterator[str]:
        """Yield a warning for each ticker that is still contested once the whole list is merged."""
        for isin, stated in self._claims:
            until = max(one.until for one in self.after[isin].listings if one.key == stated.key)
            for other, _ in self._list_rivals(isin, stated._replace(until=until), self._since):
                yield (
                    f"{stated.code} is contested between {other} and {isin}, so trades with only this code "
                    "wait: import the row of the right security with --from DATE or a valid_from"
                )

    def _load(self, isin: str) -> SecurityRecord:
        """Return a record as merged so far, with its voted code, so that this can get an end too."""
        if isin not in self.after:
            stored = self.before[isin] = self._stored.get(isin)
            record, code = stored or SecurityRecord(isin), self._voted.get_voted_japan_code(isin)
            voted = Listing(LOCAL, shorten_japan_code(code), JAPAN) if code else None
            if voted is not None and all(one.key != voted.key for one in record.listings):
                record = record._replace(listings=(*record.listings, voted))
            self.after[isin] = record
        return self.after[isin]

    def _find_issuers_share(self, new: SecurityRecord, stated: Listing) -> str:
        """Return the holder of a ticker that a row seems to state only as its issuer's; else empty."""
        may_borrow = stated.scheme in (TICKER, BLOOMBERG) and not stated.since and new.kind != "fund"
        for other, held in self._list_other_holders(new.isin, stated) if may_borrow else ():
            name = self.after[other].name
            if held.until == NO_END and other not in self._listed and not SENIOR_NAME.search(name):
                is_unrelated = new.kind and compare_names(new.name, name) is False
                if not is_unrelated and (SENIOR_NAME.search(new.name) or self._has_issuer_tickers):
                    return other
        return ""

    @cached_property
    def _has_issuer_tickers(self) -> bool:
        """Whether over a tenth of the list's tickers have several ISINs, as in a bond fund's holdings."""
        current = ({own.key for own in one.listings if own.until == NO_END} for one in self._listed.values())
        counts = Counter(key for keys in current for key in keys if key[0] in (LOCAL, BLOOMBERG))
        return 10 * sum(one > 1 for one in counts.values()) > len(counts)

    def _add_listing(self, new: SecurityRecord, stated: Listing, listings: list[Listing]) -> list[Listing]:
        start, has_end = stated.since or self._since, stated.until != NO_END
        same = [one for one in listings if one[:4] == stated[:4]]
        current = next((one for one in same if one.until >= min(start, stated.until)), None)
        rivals = self._list_rivals(new.isin, stated, start) if stated.code else []
        is_contested = bool(rivals) and _may_be_shared(stated) and not (stated.since or self._is_dated)
        has_moved = bool(rivals) and not is_contested
        if is_contested:
            self._claims.append((new.isin, stated))
        else:
            self._end_listings(rivals, start)
        if has_moved and not stated.since:
            self.warnings.append(
                f"{stated.code} moves from another security to {new.isin}: if that is only the same "
                "issuer's bond or preferred share, import the list of shares again with --from"
            )
        if current is not None:
            is_successor = has_moved and any(held.since < current.since for _, held in rivals)
            since = min(current.since, start) if has_moved else current.since
            since = stated.since or (start if is_successor else since)
            merged = current._replace(since=since, until=stated.until if has_end else current.until)
            return [merged if one is current else one for one in listings]
        if stated.scheme in BY_MARKET and start <= stated.until:
            listings = [_end(one, start) if _is_replaced(one, stated, new) else one for one in listings]
        if is_contested:
            stated = stated._replace(since=start)
        elif stated.code and not stated.since:
            ends = [one.until for _, one in self._list_other_holders(new.isin, stated)]
            if ends := [one for one in ends if one < stated.until]:
                stated = stated._replace(since=_shift(max(ends), 1))
        return [*listings, stated]

    def _list_rivals(self, isin: str, stated: Listing, start: str) -> list[tuple[str, Listing]]:
        """List the other securities that have a code from a day on, unless the list repeats it for them."""
        rivals = list[tuple[str, Listing]]()
        for other, held in self._list_other_holders(isin, stated):
            repeated = self._listed[other].listings if other in self._listed else ()
            overlaps = max(start, held.since) <= min(held.until, stated.until)
            if overlaps and all(one.key != held.key for one in repeated):
                rivals.append((other, held))
        return rivals

    def _end_listings(self, rivals: list[tuple[str, Listing]], start: str) -> None:
        for other, held in rivals:
            ended = (_end(one, start) if one == held else one for one in self.after[other].listings)
            self.after[other] = self.after[other]._replace(listings=tuple(ended))

    def _list_other_holders(self, isin: str, stated: Listing) -> Iterator[tuple[str, Listing]]:
        key = stated.key
        others = self._stored.list_others(key[1], isin)
        if stated.is_japanese and (voted := self._voted.find_voted(stated.code)) not in ("", isin, *others):
            others.append(voted)
        for other in others:
            yield from ((other, one) for one in self._load(other).listings if one.key == key)


def _may_be_shared(listing: Listing) -> bool:
    """Return whether lists use a code for an issuer. A CUSIP, SEDOL or Japanese code names one issue."""
    return listing.scheme not in CODE_LENGTHS and not listing.is_japanese


def _is_replaced(old: Listing, stated: Listing, new: SecurityRecord) -> bool:
    """Return whether a list gives a security another code in place of one in that market and currency."""
    is_same_place = (old.scheme, old.market, old.currency) == (stated.scheme, stated.market, stated.currency)
    return is_same_place and all(one.key != old.key for one in new.listings)


def _end(listing: Listing, start: str) -> Listing:
    return listing._replace(until=min(listing.until, _shift(start, -1)))


def _shift(day: str, days: int) -> str:
    return (date.fromisoformat(day) + timedelta(days=days)).isoformat()
