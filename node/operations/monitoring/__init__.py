"""Monitoring of a node: metrics for Prometheus, and alarm notifications.

current_alarms               everything that needs attention now, each under a stable key
alarm_owners                 ends the alarms of a role or task that does not run
alarm_monitor                raises time-based alarms: deadline_alarms, connectivity, silent_clients,
                             encryption_alarms, guest_mail_alarm, notice_alarm
metrics, metrics_endpoint    the figures of `yakujo status` as metrics, and their HTTP endpoint
telemetry                    the same metrics for an OpenTelemetry collector
notices, notifier            queue and send alarm notices; receivers implements webhook and mail

This question has one mechanism. Extend it, and add no second one.

Why can a firm's messages not be encrypted or matched here?
    `encryption_alarms` names cause and remedy. Only a relationship's first secret is made for a later node
    (node.consortium.encryption.day_secrets); past days need `keys grant`, and until then the firm's messages
    stay unread (node.pipeline.inbound.awaited_grants).
"""
