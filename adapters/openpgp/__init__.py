"""OpenPGP for the files of any link, through the gpg program.

settings   a client's [link.openpgp] table, and the endings of file names
gpg        runs gpg in a private, temporary home folder with its own agent
keys       reads key files and gpg's key listings
keyring    one client's keys and ours: decrypts and verifies, signs and encrypts
verdict    decides from gpg's status lines whether an incoming file is acceptable
file_form  recognises OpenPGP messages by their first and last bytes
literal_data  recovers the exact bytes of data that is marked as text
"""
