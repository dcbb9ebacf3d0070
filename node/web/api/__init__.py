"""The node's HTTP API: clients submit messages, fetch their answers and run queries.

`service` runs the server, `routes` has the read endpoints, and `document` describes all as OpenAPI.

The API is a link like any other. Canonical messages take the same route and durable queue as files, so they
need neither a mapping nor an endpoint for each step. A submission is parsed twice: a rejection is returned at
once, and also queued in case the response is lost. A page of trades scans at most 2,000 submissions, so a
selective filter takes many.

- There are no webhooks. They need credentials and retries for other people's servers, and a long poll is as
  quick.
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
