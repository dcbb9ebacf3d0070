"""Runs the matching versions of canonical/contracts on what clients have said.

deciding                what a node can read is checked and handed to the matching version
submissions             keeps it, with what that has made of it
results, attestation    a result is held back until the nodes of both sides have signed the same
answering, overtaken    the answers, copies and instructions that follow a result; what a late one still says
attesting               signs what this node has come to, for the sides that it acts for
entry_judgements        how trades stand that leaned on a destroyed day
copies                  what each side hears of the other's messages
advising                what answers add: which trade was probably meant, or what to send instead
standing_answer         what a message hears that is sent again
open_change, in_force   changes of agreed trades that wait; which messages are in force
versions, identity      which matching version judges an entry; the digest that it is known by
deferral, waiting       what waits for a matching version that this node lacks, or behind one that has failed
records                 the state of all trades
determinism             what keeps a matching version from giving different results at different nodes
"""
