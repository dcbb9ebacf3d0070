"""Send: the screens on which users upload trades and correct rejected messages.

Modules:
    upload_view, upload_preview    upload and preview a table; start here
    proposed_uploads_view          uploads to approve
    rejected_view                  a rejected message, and its correction
    layouts_view, questions_view   saved layouts; questions about a link's files
"""
