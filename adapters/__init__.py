"""Formats (bytes to fields and back, pure) and links (how bytes come from and go to a client).

The packages, in the order of an incoming message:
    links, file_links                              the transports; what those that carry files share
    openpgp, alliance                              OpenPGP, and SWIFT Alliance's frames, on any link
    formats, mapping                               bytes to fields; fields to canonical messages
    messages                                       the catalogue of texts in English and Japanese

The interfaces:
    catalog                                        lists all formats, layouts and links; start here
    link, origin_marks                             a transport, and the marks that it puts on an arrival
    format, layout, statement                      a codec; a file's structure; a page of a custodian's
                                                   statement
    allegement                                     the fields of a settlement allegement, in any format

Shared by links:
    address_rules, rate_limit, rejected_logons     who may connect, how often, and why a logon failed
    certificate_files, ssh_keys, secret_files      load certificates, keys and passwords
    client_tasks, child_process, orphaned_process  a task for each client; starting and stopping child
                                                   processes
    folder_record, folder_threads                  folders that may vanish or hang
    durable_files                                  file operations that survive a power cut

Shared by formats:
    charsets, windows_jis                          turn bytes into text
    sections                                       splits a very large file
    xml_file, json_depth                           parse XML and JSON within limits
    damaged_files                                  what can be parsed of a file with a syntax error
    document_layout, document_tree                 find the messages in a client's own document; its tree for
                                                   the table reader
    control_totals, fix_checksum                   the numbers that a file's totals add up; FIX tag 10
    corrected_cells                                lists a message's values, and replaces corrected ones
    status_words                                   the words that mark a record as cancelled, or as no
                                                   ordinary trade

Settings, errors and the system:
    toml_text, settings_text, one_of, field_docs   parse, validate and document settings
    errors, file_errors                            errors with an external cause, and their remedies
    bounded_problem, validation_messages           build problems and plain sentences for clients
    crash_report                                   describes a bug without any message content
    clock, posix, package_data                     the time; whether a node can run here; the shipped data
                                                   folders

Each of these questions has one mechanism. Extend it, and add no second one.

Is a client's folder there, and does it respond?
    `folder_record` notices its absence, and only `folder_threads` touch it.
What time is it?
    The `clock`, which tests replace for each node.
"""
