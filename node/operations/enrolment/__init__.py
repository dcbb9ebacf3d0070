"""Bring a client's institution into the network with one signature.

terms_document  the rules with which a relationship begins
request         all that the provider asks the institution to sign, and the signed consent
handover        decides what each file in a firm's folder is
first_data      a new institution's funds, SSIs and aliases; list_questions asks about their columns
first_funds     reads its fund lists; fund_accounts joins their custody accounts to the SSIs
broker_accounts reads a broker's own account numbers
counterparty_codes reads a firm's codes for its counterparties
list_kinds      says why each kind of list does or does not fit a file
planned_node    the network and clients that the drafts would give
draft_clients   lets replay, spec and shadow accept drafts
sample_codes    finds the firms that a sample names by its own codes
sample_guests   lists a sample's unknown counterparties as a guest import
tolerance_list  reads and keeps a firm's usual tolerances; tolerance_words has its vocabulary
terms           puts a rehearsal's proposed terms into both firms' requests
signed_terms    keeps signed terms until their relationships begin
countersignatures asks a counterparty for a signature that is missing
activation      puts a consent on the ledger, in steps that can be repeated
"""
