"""The ordered list of rewrites applied to a message between parsing and submission.

To learn why a message was misread, read `REWRITES` at the end of this file. Skip the steps whose `when` does
not hold for the client (see `traits`). Each other step gets the submission as the one before has left it. The
first to return anything else ends the route, and the message is not submitted.

A new step names in `after` the steps that it relies on, and is added to the `after` of those that rely on it.
A step that copies a submission or queries the store takes the message off the `fast_path`.
"""

import sqlite3
from collections.abc import Callable
from functools import lru_cache
from typing import Final

from canonical.guest_ids import is_guest_id
from canonical.message import ExecutionNotice
from canonical.submission import Submission
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.permissions import get_access_rights
from node.pipeline.clients.trust_bank import check_funds_held
from node.pipeline.guests.successor import with_cited_relationship
from node.pipeline.history.short_references import expand_aliases
from node.pipeline.inbound.steps.acceptances import mark_acceptances
from node.pipeline.inbound.steps.affirmable import (
    with_agreed_parts,
    with_current_lines,
    with_first_issue,
)
from node.pipeline.inbound.steps.block_names import with_block_names
from node.pipeline.inbound.steps.block_totals import with_remaining_block
from node.pipeline.inbound.steps.cancelled_corrections import with_earlier_cancelled
from node.pipeline.inbound.steps.citations import (
    check_citations,
    check_overtaken,
    check_previous,
    without_filler_reference,
)
from node.pipeline.inbound.steps.consent import combine_consent
from node.pipeline.inbound.steps.correction import (
    rewrite_fund_correction,
    without_rejected_references,
)
from node.pipeline.inbound.steps.correction_blockers import find_correction_blocker
from node.pipeline.inbound.steps.counterparty import with_affirmed_accounts
from node.pipeline.inbound.steps.earlier_names import with_earlier_names
from node.pipeline.inbound.steps.early_cancellations import cancel_unsubmitted
from node.pipeline.inbound.steps.execution_reports import name_report, place_report
from node.pipeline.inbound.steps.implied_block import with_implied_block
from node.pipeline.inbound.steps.link_changes import apply_table_rows
from node.pipeline.inbound.steps.part_answers import answer_whole_request
from node.pipeline.inbound.steps.repeated_amendments import check_repeated_amendment
from node.pipeline.inbound.steps.repeated_confirmation import check_repeated_date
from node.pipeline.inbound.steps.resent_responses import identify_response
from node.pipeline.inbound.steps.restated_answers import answer_restated_block
from node.pipeline.inbound.steps.reuploads import (
    cite_generated_version,
    cite_standing_version,
    rewrite_reupload,
)
from node.pipeline.inbound.steps.rewrite_types import (
    ALL_OTHERS,
    Rewrite,
    RewriteContext,
    RewriteFunction,
    RewriteResult,
)
from node.pipeline.inbound.steps.ssi_defaults import add_ssi_to_notice, apply_ssis
from node.pipeline.inbound.steps.traits import Trait, find_traits
from node.pipeline.inbound.steps.unapproved_details import mark_unapproved
from node.pipeline.inbound.steps.unchecked_amounts import check_accepted_amounts, check_late_amounts
from node.pipeline.inbound.steps.voided_allocations import succeed_voided
from node.pipeline.inbound.steps.withdrawal_answers import answer_withdrawal


def apply_rewrites(sent: RewriteContext) -> RewriteResult:
    """Apply all rewrites in order, stopping at the first result that is not a submission."""
    submission = sent.ready.submission
    if sent.ready.is_resend:
        return submission
    traits = find_traits(sent.client, sent.ready.name, has_ssis=sent.has_book(submission.sender))
    for rewrite in select_rewrites(traits):
        meant = rewrite.apply(sent, submission)
        if not isinstance(meant, Submission):
            return meant
        submission = meant
    return submission


@lru_cache(maxsize=256)
def select_rewrites(traits: frozenset[Trait]) -> tuple[Rewrite, ...]:
    """Return the steps that run for messages with these traits, in order."""
    return tuple(one for one in REWRITES if traits.issuperset(one.when))


def _with_store(rewrite: Callable[[sqlite3.Connection, Submission], RewriteResult]) -> RewriteFunction:
    return lambda sent, submission: rewrite(sent.connection, submission)


def _choose_relationship(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return with_cited_relationship(sent.connection, submission, sent.parser.directory)


def _drop_filler_reference(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return without_filler_reference(sent.connection, sent.client, sent.parser, submission)


def _answer_restated_block(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return answer_restated_block(sent.connection, sent.client, sent.ready, submission)


def _answer_withdrawal(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return answer_withdrawal(sent.connection, sent.client.institution.role, sent.ready, submission)


def _apply_table_rows(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return apply_table_rows(sent.connection, sent.client, sent.ready, submission, sent.record_ended)


def _select_agreed_parts(sent: RewriteContext, submission: Submission) -> RewriteResult:
    scope = get_access_rights(sent.client).copy_scope
    return submission if scope is None else with_agreed_parts(sent.connection, submission, scope.funds)


def _check_funds_held(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return check_funds_held(sent.connection, sent.client, submission) or submission


def _answer_whole_request(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return answer_whole_request(sent.connection, sent.client.name, sent.ready, submission)


def _combine_consent(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return combine_consent(sent.connection, sent.client, sent.ready, submission)


def _check_blockers(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return find_correction_blocker(sent.connection, submission) or submission


def _check_repeated_date(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return check_repeated_date(sent.connection, submission) or submission


def _correct_one_fund(sent: RewriteContext, submission: Submission) -> RewriteResult:
    each_alone = sent.client.sends_funds_alone(sent.ready.name)
    return rewrite_fund_correction(sent.connection, submission, each_alone=each_alone)


def _correct_rejected(sent: RewriteContext, submission: Submission) -> RewriteResult:
    client, is_cumulative = sent.client, sent.client.is_cumulative(sent.ready.name)
    return without_rejected_references(
        sent.connection, client, submission, sent.parser, is_cumulative=is_cumulative
    )


def _add_implied_block(sent: RewriteContext, submission: Submission) -> RewriteResult:
    # Other formats link to an order or a notice; without any link, only the quantity can pair them.
    may_lack_one = sent.client.format.names_blocks_alike or not getattr(submission.messages[0], "links", ())
    return with_implied_block(sent.connection, submission) if may_lack_one else submission


def _check_accepted_amounts(sent: RewriteContext, submission: Submission) -> RewriteResult:
    state = sent.parser.directory.state
    return check_accepted_amounts(sent.connection, state, sent.client, submission) or submission


def _check_late_amounts(sent: RewriteContext, submission: Submission) -> RewriteResult:
    state, values = sent.parser.directory.state, load_control_values(sent.ready.echo)
    return check_late_amounts(sent.connection, state, submission, values) or submission


def _mark_acceptances(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return mark_acceptances(sent.connection, sent.client, submission)


def _apply_ssis(sent: RewriteContext, submission: Submission) -> RewriteResult:
    # A guest's sponsor reads the SSI itself; a copy would outlive a change of it.
    if is_guest_id(submission.sender):
        return submission
    first, *others = submission.messages
    if isinstance(first, ExecutionNotice) and not others and sent.parser.may_confirm_by_rules(first):
        return add_ssi_to_notice(sent.connection, submission, first, sent.parser.directory.securities)
    return apply_ssis(
        sent.connection, submission, sent.client.institution.role, sent.parser.directory.securities
    )


def _mark_unapproved(sent: RewriteContext, submission: Submission) -> RewriteResult:
    securities = sent.parser.directory.securities
    return mark_unapproved(sent.connection, securities, submission, sent.client.institution)


def _check_citations(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return check_citations(sent.connection, submission, sent.ready.echo) or submission


def _check_previous(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return check_previous(sent.connection, sent.client, sent.parser, submission) or submission


def _check_overtaken(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return check_overtaken(sent.connection, sent.client, sent.ready.name, submission) or submission


def _identify_response(sent: RewriteContext, submission: Submission) -> RewriteResult:
    return identify_response(sent.connection, sent.client, sent.ready, submission)


REWRITES: Final = (
    # The counterparty and the references, by which the later steps look messages up
    Rewrite(
        "choose_relationship",
        "Address a guest or the member that it has become, whichever has the cited message.",
        _choose_relationship,
    ),
    Rewrite(
        "expand_aliases",
        "Replace the short aliases that a client has received by the full references.",
        _with_store(expand_aliases),
    ),
    Rewrite(
        "date_execution_id",
        "Add the trade date to an ExecID that a report of another day has used.",
        name_report,
        when=(Trait.CUMULATIVE,),
        after={"choose_relationship": "A reference must be unique for each counterparty."},
    ),
    Rewrite(
        "drop_filler_reference",
        "Take a message as new if it cites an unknown one, and resembles none that is live.",
        _drop_filler_reference,
        when=(Trait.UNMARKED_REPLACEMENTS,),
        after={"choose_relationship": "The live messages are those to that counterparty."},
    ),
    # The message that a response or a table's row is about
    Rewrite(
        "answer_restated_block",
        "Read a reply to a block that the node has restated as one to the messages whose funds it shows.",
        _answer_restated_block,
        after={
            "choose_relationship": "Copies are recorded by counterparty.",
            "expand_aliases": "A copy is found by its full reference.",
        },
    ),
    Rewrite(
        "answer_withdrawal",
        "If a replacement's copy begins with a cancellation, let only a rejection of that count.",
        _answer_withdrawal,
        when=(Trait.PARTY,),
    ),
    Rewrite(
        "apply_table_rows",
        "Decide whether a table's rows book, correct, cancel or only repeat a trade.",
        _apply_table_rows,
        after={"choose_relationship": "The rows are compared with the trades sent to that counterparty."},
    ),
    # Affirmations and consents
    Rewrite(
        "select_agreed_parts",
        "Point the affirmation of a generated confirmation at the agreed funds that it shows.",
        _select_agreed_parts,
        when=(Trait.TRUST_BANK,),
        after={"expand_aliases": "The generated confirmation is found by its full reference."},
    ),
    Rewrite(
        "cite_first_issue",
        "Point the affirmation of a reissued line, such as C1/1002, at the broker's line C1/2.",
        _with_store(with_first_issue),
        when=(Trait.TRUST_BANK,),
    ),
    Rewrite(
        "add_affirmed_accounts",
        "Name the account of a fund that an affirmation cites by a number or a reference.",
        _with_store(with_affirmed_accounts),
        after={
            "answer_restated_block": "The fund is looked up in the broker's own confirmation, not in a copy.",
            "cite_first_issue": "The broker's confirmation has no line with a reissued number.",
        },
    ),
    Rewrite(
        "link_block_names",
        "Link a message to the counterparty's block of the same name.",
        _with_store(with_block_names),
        when=(Trait.SHARED_BLOCK_NAMES,),
        after={"answer_restated_block": "It turns a generated name of a block into the counterparty's own."},
    ),
    Rewrite(
        "check_funds_held",
        "Reject a trust bank's affirmation of funds that it does not hold.",
        _check_funds_held,
        after={
            "select_agreed_parts": "A generated confirmation would be rejected as unknown.",
            "cite_first_issue": "A reissued line would be rejected as unknown.",
        },
    ),
    Rewrite(
        "answer_whole_request",
        "Read the answers to the copies of a request's funds (J2/1) as one answer to the request (J2).",
        _answer_whole_request,
        after={"expand_aliases": "The request is found by its full reference."},
    ),
    Rewrite(
        "renumber_lines",
        "Give an affirmed line the number that it has in a trade from before matching/6.",
        _with_store(with_current_lines),
        when=(Trait.TRUST_BANK,),
        after={
            "add_affirmed_accounts": "It needs the number that the line has in the broker's message.",
            "check_funds_held": "It finds the fund by the number in the broker's message too.",
        },
    ),
    Rewrite(
        "check_accepted_amounts",
        "Reject a system's acceptance of another net amount than its firm's, or of an unsigned commission.",
        _check_accepted_amounts,
        when=(Trait.PARTY,),
        after={"add_affirmed_accounts": "The affirmation of one fund accepts only that fund's amounts."},
    ),
    Rewrite(
        "combine_consent",
        "Merge the responses for a change's funds into one, and wait while a fund's consent is missing.",
        _combine_consent,
        after={"add_affirmed_accounts": "The consents are counted by account."},
    ),
    # Corrections and cancellations
    Rewrite(
        "check_repeated_amendment",
        "Reject an amendment that comes again after a later one has replaced it.",
        _with_store(check_repeated_amendment),
        when=(Trait.REUSED_REFERENCES,),
    ),
    Rewrite(
        "cite_standing_version",
        "Point a change at its trade's version in force, and number an amendment that reuses a reference.",
        _with_store(cite_standing_version),
        when=(Trait.REUSED_REFERENCES,),
        after={"check_repeated_amendment": "It looks for the reused reference, which this step replaces."},
    ),
    Rewrite(
        "cite_generated_version",
        "Point a change at the message that an action on the page has put in the place of the cited one.",
        _with_store(cite_generated_version),
        when=(Trait.NOT_CUMULATIVE,),
        after={"check_repeated_amendment": "It looks for the reused reference, which this step replaces."},
    ),
    Rewrite(
        "check_blockers",
        "Reject a change that a consent blocks, and say what to do first.",
        _check_blockers,
        after={
            "cite_standing_version": "An amendment with a reused reference would pass as a resend.",
            "cite_generated_version": "The message in force is checked, not the one that it has replaced.",
        },
    ),
    Rewrite(
        "check_repeated_date",
        "Reject a new confirmation that repeats an agreed fund with another settlement date.",
        _check_repeated_date,
        after={"drop_filler_reference": "A confirmation that seems to replace another is not checked."},
    ),
    Rewrite(
        "cancel_unsubmitted",
        "Cancel a message that has not been submitted, instead of submitting the cancellation.",
        cancel_unsubmitted,
        after={"apply_table_rows": "It decides whether a table's rows cancel a trade, and which."},
    ),
    Rewrite(
        "correct_one_fund",
        "Turn a change that cites one fund of a message into that fund's cancellation and new figures.",
        _correct_one_fund,
    ),
    Rewrite(
        "add_remaining_block",
        "State the block that remains when one singly confirmed fund is cancelled.",
        _with_store(with_remaining_block),
        when=(Trait.SINGLE_FUNDS,),
    ),
    Rewrite(
        "correct_rejected",
        "Take the replacement of a rejected or only recorded message as new, unless that doubles a trade.",
        _correct_rejected,
        after={"apply_table_rows": "It reads the cited reference, which is cleared here."},
    ),
    # Links, marks and settlement details that the sender has left out
    Rewrite(
        "add_implied_block",
        "Tie a one-fund confirmation and its broker's notice together, or else state its block's total.",
        _add_implied_block,
        after={
            "link_block_names": "No total is needed if a link already leads to the investor's block.",
            "correct_rejected": "A correction that has just become a new message needs its block too.",
        },
    ),
    Rewrite(
        "keep_earlier_names",
        "Link a replacement to the replaced references that the counterparty still uses.",
        _with_store(with_earlier_names),
        after={"add_implied_block": "It asks whether a confirmation has links, and this step adds some."},
    ),
    Rewrite(
        "mark_acceptances",
        "Mark whether an affirmation or a consent is a decision, or may be automatic.",
        _mark_acceptances,
        when=(Trait.PARTY,),
    ),
    Rewrite(
        "apply_ssis",
        "Fill in the settlement details that a message omits from its sender's SSIs.",
        _apply_ssis,
        when=(Trait.HAS_SSIS,),
        after={
            "add_affirmed_accounts": "The affirmation of one fund gets only that fund's SSI.",
            "combine_consent": "A merged consent needs the SSIs of all its funds.",
            "mark_acceptances": "A response's SSIs are shortened to the room that other marks leave.",
        },
    ),
    Rewrite(
        "mark_unapproved",
        "Mark details that contradict the sender's SSIs, so that the instructions are held.",
        _mark_unapproved,
        when=(Trait.HAS_SSIS,),
        after={"apply_ssis": "It gives the stated details the roles in which they are compared."},
    ),
    # Execution reports, uploads and allocations that take an earlier one's place
    Rewrite(
        "succeed_voided",
        "Let a new allocation replace the mismatched one of its order, which the answer has voided.",
        succeed_voided,
        when=(Trait.PARTY,),
    ),
    Rewrite(
        "place_report",
        "Point an execution report at the notice that it replaces or cancels.",
        place_report,
        when=(Trait.CUMULATIVE,),
        after={
            "correct_rejected": "A correction of a recorded fill would be dropped if no notice exists.",
            "date_execution_id": "A notice with the report's own reference would pass as the same report.",
        },
    ),
    Rewrite(
        "rewrite_reupload",
        "Submit a trade that is uploaded again as its next version, or drop it if it is unchanged.",
        _with_store(rewrite_reupload),
        when=(Trait.LEGACY_UPLOAD,),
        after={
            "apply_ssis": "The trade is compared with its submitted version, which has its SSIs.",
            "mark_unapproved": "The submitted version has these marks too.",
        },
    ),
    # Checks and marks that need to know what a message finally cites
    Rewrite(
        "check_citations",
        "Reject a message that does not fit the one that it cites, such as a new one that cites a live one.",
        _check_citations,
        when=(Trait.PARTY,),
        after={"place_report": "A report that replaces the cited notice is not a new message."},
    ),
    Rewrite(
        "check_late_amounts",
        "Reject an allocation whose lone amounts contradict a trade that was agreed without them.",
        _check_late_amounts,
        when=(Trait.PARTY,),
    ),
    Rewrite(
        "check_previous",
        "Reject a message that still cites an unknown one.",
        _check_previous,
        when=(Trait.UNMARKED_REPLACEMENTS,),
        after={"drop_filler_reference": "A reference that is only a filler is no reason to reject."},
    ),
    Rewrite(
        "check_overtaken",
        "Reject a new message whose replacement has come first, and was taken as new.",
        _check_overtaken,
        when=(Trait.UNMARKED_REPLACEMENTS,),
        after={"drop_filler_reference": "A message that seems to replace another is not checked."},
    ),
    Rewrite(
        "cancel_earlier_versions",
        "Let the cancellation of a correction also cancel what that corrects.",
        _with_store(with_earlier_cancelled),
        when=(Trait.MAPPED_FORMAT,),
        after={"cite_standing_version": "The version in force may be a correction, unlike the cited one."},
    ),
    Rewrite(
        "identify_response",
        "Tell a resent response from a new one, and reject an acceptance that a rejection has outdated.",
        _identify_response,
        after={ALL_OTHERS: "A resend becomes its original again, which has been rewritten already."},
    ),
)
