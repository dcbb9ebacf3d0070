"""Tools for onboarding and supporting FIX clients, used outside the running node.

clients             a FIX client's settings and codec
readable            a FIX message with field names and code meanings
secrets             password masking for all output
query_session_log   `yakujo fix log`: inbound and outbound messages from the node's store
engagement          `yakujo fix spec`: rules of engagement for a client's FIX team
                    (with list_session_facts, engagement_page, data_dictionary)
conversation        a sample conversation, run by trade_simulator
examples            example messages that a client's mapping accepts, built from sample_trade
required_tags       the tags that such a message needs
tag_usage           the tags and codes that a mapping reads and writes
log_analysis        `yakujo fix learn`: draft a client's file from a recorded log
recorded_log        extraction of messages from a log of any form
log_evidence        the client in a log, and the values of each tag
conventions         the client's conventions, inferred from its messages
client_draft        the drafted client's file; dialect drafts its own mappings
trial_parser        the messages that the node would still reject
"""
