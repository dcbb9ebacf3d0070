"""What has become of an instruction: custodians' answers, and each fund's status.

Modules:
    custodian_responses, network_reports   apply custodians' answers and SWIFT's reports; start here
    routine_answers                        recognises the answers that change no plan
    allegements                            keeps custodians' allegements, which only the queue reads
    fund_status, remainders                each fund's status, and what is left after it settled on other
                                           terms
"""
