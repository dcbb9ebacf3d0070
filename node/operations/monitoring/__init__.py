"""Monitoring of a node: metrics for Prometheus, and alarm notifications.

current_alarms               everything that needs attention now, each under a stable key
alarm_monitor                raises time-based alarms: deadline_alarms, connectivity, silent_clients,
                             encryption_alarms, guest_mail_alarm
metrics, metrics_endpoint    the figures of `yakujo status` as metrics, and their HTTP endpoint
telemetry                    the same metrics for an OpenTelemetry collector
notices, notifier            queue and send alarm notices; receivers implements webhook and mail
"""
