"""The network file, and the governance acts that change its contents.

network_file                members, institutions, relationships, securities, funds
loader                      reading and validating the file, and its founders' signatures
act                         the encoding of governance acts in ledger entries
act_votes, act_statements   members' votes; institutions' signed statements
act_descriptions            English descriptions of governance acts
"""
