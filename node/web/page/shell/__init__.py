"""What every screen of the page uses.

In the order of a request:
    views                       the types that declare a view; start here
    access, guest_routes        guard every route; limit guests
    desk_routes                 copies the routes for each firm of a desk user
    form_replies                acts once on a double click; keeps a result for Back
    multipart, day_fields       parse forms and typed dates
    sources, change_watcher     read the store and the index, and notice changes
    trade_lists                 the rows of trades that a user may see
    node_client, previews       send users' requests to the node, and fetch previews
    renderer, digits            render HTML, and mark the digits that differ
    export, workbook            stream CSV files and workbooks
"""
