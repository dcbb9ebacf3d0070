"""The operations that give fund accounting the page's exports of cash and of each fund's trades."""

from adapters.links.http.call import HttpResponse
from node.pipeline.clients.permissions import Permission
from node.web.api.operation import ApiCall, operation
from node.web.api.parameters import CashExportQuery, FundExportQuery


@operation("/v1/cash.csv", right=Permission.CASH, responses={}, csv=True)
async def export_cash(call: ApiCall, query: CashExportQuery) -> HttpResponse:
    """Each fund's payments and receipts on one settlement date, by default that of the latest trades."""
    return await call.backend.export(call.backend.queries, call.rights, query)


@operation("/v1/funds.csv", right=Permission.TRADES, responses={}, errors=(), csv=True)
async def export_funds(call: ApiCall, query: FundExportQuery) -> HttpResponse:
    """A row for each fund of each trade, with its security, quantity and agreed amounts."""
    return await call.backend.export(call.backend.queries, call.rights, query)
