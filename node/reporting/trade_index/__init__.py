"""The trade index: a separate file that serves lists, searches and cash totals.

Start here:
    index, trades, file                      the lists and searches, the types that they return, and the
                                             SQLite file

Updating:
    background_update, index_update          follow the store, newest changes first
    groups, rows                             read trades from the store, and write their rows
    index_entry                              what is indexed beside a trade's summary
    names, amount_terms                      names and amounts as search terms
    settlement_status, eventful_trades       the instructions' status; marks on trades that may have a touch
    cash_flows, cash, near_matches           each fund's cash flow, and totals that count near matches once
    pending_updates                          the changes that the file still lacks, in memory

Searching:
    search_query, typed_dates, text_folding  parse a typed line, whatever its dates, case and character width
    trade_search, own_columns                turn it into SQL, on the columns that one side sees
    row_conversion, search_totals            build the listed trades, and add up all matches
    period_rows, change_impact               a period's trades for reports; those that new reference data
                                             touches
"""
