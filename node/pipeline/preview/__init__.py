"""Preview an action by running the real intake, matching and settlement planner, and rolling back.

models      a preview: one firm's messages, trades and instructions
effects     collects what a dry run does, and selects what one firm may see; see also guest_deliveries
dry_run     runs the pipeline without a ledger
previewer   makes dry runs on the store of a running node; standing_approval decides what voids an approval

A preview omits what would also happen without the action. The comparison at the click covers each
instruction's terms, accounts and parties, and its custodian's settings and mappings. The store's writer runs
one preview at a time, and nothing else meanwhile. It makes none while over 200 of the firm's entries wait.

- A request to amend or cancel also shows what follows the counterparty's consent and the custodian's
  cancellation. A consent can bring missing details, so an instruction that lacks them "may be sent". Request
  and consent both show what has settled, and the agreed rest that stays uninstructed.
- A change of an SSI includes the replacements that wait for a cancellation or consent, if it alters them.
- The approval of standing data is compared only in that data, its cancellations and its late trades.
- A new fund includes the firm's messages that wait for it. The counterparty's are never listed, and count
  only if they are at this provider.
- If the counterparty's figures are withheld, the preview does not say whether new figures would match them,
  except for messages that wait for a proposed fund.
- A bulk review previews the ticked trades together, up to 250 allocations of each security, so it shows that
  the second of two possible duplicates is held. It skips a trade whose effect changes with the ticks. A trade
  is not ticked if the counterparty's figures break the rules, or if the action changes a fund that has
  settled, even in part.

This question has one mechanism. Extend it, and add no second one.

What would an action do?
    `dry_run` runs the pipeline and rolls back; node.workflow.action_handlers.previews repeats it at the
    click.
"""
