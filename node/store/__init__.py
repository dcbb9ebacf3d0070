"""The node's one SQLite file, in which it keeps all that it knows.

store                                    one thread writes, one transaction for each batch of work
file, connections, readers               the file opened and closed; nothing else may open it
schema.sql, migrations                   its tables, and how those of an earlier release are changed
*_table                                  each writes one table or a few, and has the queries on them
turn                                     whose turn it is to write: one program has it at a time
sealed_days                              old days that lie in files, read as if the store had them
destroyed_rows                           which rows were destroyed on purpose, and are not lost
seal, integrity                          whether it is whole, after an orderly end and after a crash
sqlite_log, sqlite_pages, sqlite_rows    the file read without SQLite, where it may be damaged
internal_errors, set_aside               the alarm for a bug; the work that waits for a retry
alarms, disk_room                        what a person must look at; what happens when the disk is full
"""
