"""The network file, and the governance acts that change its contents.

network_file                members, institutions, relationships, securities, funds
loader                      reading and validating the file, and its founders' signatures
act                         the encoding of governance acts in ledger entries
act_votes, act_statements   members' votes; institutions' signed statements
act_descriptions            English descriptions of governance acts

If rights were settings, nodes would validate one block differently. So the signed network file is the
genesis, and every change is a governance act. A block is validated against the membership at its position.

A proposal is identified by its digest, so nobody has to keep a file that collects signatures. An act stands
alone in its block, which keeps its proof short.

This question has one mechanism. Extend it, and add no second one.

Who counts towards a majority, and who runs a node?
    The network's `members` count (`network_file`); its `nodes` also include added ones. The state
    (node.consortium.network_state.state) has `provider_of`.
"""
