"""The headings under which tables list the fields of an SSI."""

from typing import Final

from adapters.formats.delimited.column_names import FUND_NAMES, NAMES

PARTIES: Final = {
    "place": "place pset placeofsettlement settlementplace settlementlocation depository csd "
    "placeofsettlementpset 決済場所 決済機関",
    "agent": "agent localagent settlementagent localsettlementagent agentbank subcustodian localcustodian "
    "clearingagent reagdeag deagreag receivingdeliveringagent deliveringreceivingagent 決済代理人 代理人 "
    "subagent",
    "custodian": "custodian globalcustodian カストディアン グローバルカストディアン custodianbank 受託銀行",
    "cash_agent": "cashagent cashcorrespondent correspondentbank cashbank 資金決済銀行",
    "owner": "owner beneficiary accountowner buyrsell buyerseller",
    "intermediary": "intermediary intermediary1",
    "intermediary2": "intermediary2",
}
BIC: Final = "bic biccode swift swiftcode swiftbic bicswift swiftaddress bicコード swiftコード"
_GLOBAL: Final = "globalcustodian グローバルカストディアン"
_ACCOUNT: Final = "account accountno ac acno 口座 口座番号"


def combine_words(subjects: str, endings: str) -> str:
    """Return each subject with each ending, as one list of names."""
    return " ".join(subject + ending for subject in subjects.split() for ending in endings.split())


_ACCOUNT_AT: Final = (
    combine_words("account accountno accountnumber ac", "at with") + " acno"
)  # as in "A/C# @"
ACCOUNT_AT_AGENT: Final = combine_words(_ACCOUNT_AT, PARTIES["agent"])
OWN_ACCOUNT: Final = combine_words(
    "our own", combine_words(_ACCOUNT_AT, f"{PARTIES['agent']} {PARTIES['custodian']}")
)
"""Headings such as "Our account with agent", which is never a bank's own."""
ACCOUNT_AT_GLOBAL: Final = f"{combine_words(_ACCOUNT_AT, _GLOBAL)} {combine_words(_GLOBAL, _ACCOUNT)}"
SECURITIES_ACCOUNT: Final = combine_words("securities security", _ACCOUNT)
BANK_ACCOUNTS: Final = {
    f"{name}_account": combine_words(PARTIES[name], _ACCOUNT) for name in ("agent", "custodian")
}
"""Headings such as "Custodian A/C", which may mean the bank's own account or one that is held there."""
HEADINGS: Final = {
    **{name: f"{combine_words(words, BIC)} {words}" for name, words in PARTIES.items()},
    **{
        f"{name}_account": combine_words(PARTIES[name], _ACCOUNT)
        for name in ("intermediary", "intermediary2")
    },
    "account": "fund fundcode fundid fundaccount portfolio portfoliocode portfolioid accountcode ファンド "
    "ファンドコード",
    "fund_name": FUND_NAMES.replace("accountname", "").replace("口座名", ""),
    "market": "marketcode countrycode isocountrycode country settlementcountry countryofsettlement "
    "settlementmarket marketcountry countrymarket 市場 国 countryname marketname 国名 市場名",
    "currency": "settlementcurrency currencycode 通貨 決済通貨",
    "security": "isin isinprefix",
    "since": "effectivedate effectivefrom effective effectivesettlementdate validfrom startdate fromdate "
    "from 適用開始日 適用日",
    "participant": "participantid participantcode csdparticipantid localagentparticipantid 参加者コード "
    "機構加入者コード acnodepository",
    "safekeeping": combine_words(
        "safekeeping safe securities security custody beneficiary 保管 証券", _ACCOUNT
    )
    + f" {combine_words(_ACCOUNT_AT, PARTIES['custodian'])} {ACCOUNT_AT_AGENT} {OWN_ACCOUNT}",
    "account_name": "safekeepingaccountname securitiesaccountname beneficiaryaccountname 口座名義",
    "cash_account": f"{combine_words('cash 資金', _ACCOUNT)} iban",
    "stamp_duty": "stampstatus stampdutystatus",
}
FREE_TEXT: Final = f"ssiname ssi名 ssiid {combine_words(PARTIES['owner'], 'name 名')} {NAMES['remarks']}"
"""The headings of labels that may say for which trades an SSI is meant."""
LABELS: Final = (
    f"{combine_words(' '.join(PARTIES.values()), 'name name1 名')} {FREE_TEXT} "
    + combine_words("updated modified verified reviewed created", "by on at date")
    + f" {combine_words('last', 'updated modified verified reviewed')}"
)
