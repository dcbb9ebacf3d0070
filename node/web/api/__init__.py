"""The node's HTTP API: clients submit messages, fetch their answers and run queries.

The server:
    service, routes                              run the server; list all operations, with the handlers of
                                                 those that only read
    operation, parameters                        declare an operation and its parameters
    document, schemas, reference_page            describe all as OpenAPI, and as a web page
    query_slots, query_runner                    give clients' queries fair turns, off the event loop
    query_worker, processes                      run a query with a time limit, in a thread or a process

Messages and trades:
    mailbox, submissions, events                 take submissions, report their state, and deliver or stream
                                                 answers
    trades, trade_models, third_party_trades     trades as the parties and third parties see them
    today, trade_explanation                     a day's open trades; the explanation of one
    actions, bulk_actions, notes                 act on one trade or many, and write notes

The work queue, which the page and commands share:
    work_queue, queue_sources                    assemble it from the table of its sources
    queue_approvals, queue_rules, queue_uploads  items for approvals, rule changes and unsent uploads
    queue_notes                                  the items' reminders and assignees
    desk                                         join several firms' queues and searches; assign items
    cure_offers, data_offers                     offer each cause's cure once

A firm's data and reports:
    funds, guests, people, rules                 its funds, guests, users and agreed rules
    ssis, ssi_review                             its SSIs, and the effect of a change
    statistics, touches                          scorecards, and the straight-through rate
    exports, audit                               exports for fund accounting; the audit trail

The API is a link like any other. Canonical messages take the same route and durable queue as files, so they
need neither a mapping nor an endpoint for each step. A submission is parsed twice: a rejection is returned at
once, and also queued in case the response is lost. A page of trades scans at most 2,000 submissions, so a
selective filter takes many.

- Answers have no webhooks. They need credentials and retries for other people's servers, and a long poll is
  as quick.
- Events acknowledge nothing, because libraries send `Last-Event-ID` before the program has stored the event.
  Deliveries already log every change, so a stream resumes from their ids, also after a restart.
- Clients use bearer tokens, as certificates would need an authority each. A token is 32 random bytes, so a
  slow hash would add nothing. Digests are compared in constant time, in `TokenAuthenticator`.
- Statistics run in processes, of some 90 MB and a second's start each. On a thread they slowed other
  responses two to four times, and neither a shorter switch interval nor pausing them cured that.
  `concurrent.futures` cannot stop a query at shutdown.
- aiohttp serves it, because it leaves signals alone, and lets us count and time out connections. uvicorn
  takes over signals and has no timeout for headers or body, Hypercorn is little maintained, and `http.server`
  has no limits. aiohttp brings eight packages, and delays commands that load nats-py by 0.2 s. Its log quotes
  requests, and is silenced.
"""
