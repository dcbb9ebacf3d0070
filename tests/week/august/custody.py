"""The custodians, and every party's standing settlement instructions."""

from week_traffic import Ssi

from august.charges import RATES
from august.firms import FUNDS
from august.markets import MARKETS

# Each custodian's BIC and participant number. Most funds use a market's first, and some its second.
FUND_CUSTODIANS = {
    "JP": (("TKWDJPJTXXX", "0086400"), ("HRVCJPJTXXX", "0093700")),
    "GB": (("HRVCGB2LXXX", "HV01N"), ("OSMQGB2LXXX", "OQ7AA")),
    "US": (("HRVCUS33XXX", "2867"), ("OSMQUS33XXX", "0948")),
    "HK": (("HRVCHKHHXXX", "C00137"), ("OSMQHKHHXXX", "C00152")),
    "AU": (("HRVCAU2SXXX", "20741"), ("OSMQAU2SXXX", "20868")),
}
BROKER_AGENTS = {
    ("KRH", "JP"): ("MNZKJPJTXXX", "1387260", "0451-100238"),
    ("KRH", "HK"): ("PLVXHKHHXXX", "B02764", "882041736"),
    ("ALD", "GB"): ("PLVXGB2LXXX", "PVX42", "60417725"),
    ("ALD", "US"): ("PLVXUS33XXX", "0573", "7AW20914"),
    ("TSW", "HK"): ("PLVXHKHHXXX", "B02764", "882057190"),
    ("TSW", "AU"): ("PLVXAU2SXXX", "03582", "AU4471028"),
}


def _broker_ssis():
    for (broker, country), agent in BROKER_AGENTS.items():
        yield Ssi(broker, None, country, MARKETS[country].depository, *agent)


def _fund_ssis():
    markets = dict.fromkeys((manager, country) for manager, _, country in RATES)
    for serial, (manager, country) in enumerate(markets):
        for position, fund in enumerate(FUNDS[manager]):
            agent, participant = FUND_CUSTODIANS[country][1 if position % 4 == 2 else 0]
            account = str(31_400_000 + serial * 20_873 + position * 419)
            yield Ssi(manager, fund, country, MARKETS[country].depository, agent, participant, account)


# By fund (or broker) and market.
SSIS = {(ssi.fund or ssi.firm, ssi.country): ssi for ssi in (*_broker_ssis(), *_fund_ssis())}
