# Alerts for Prometheus on the metrics of Yakujo's nodes. docs/operators/run.md says how to load them.
# `job="yakujo"` is the name of the scrape job in prometheus.yml.
# The severity is the urgency in docs/appendix/alarms.md: critical is "At once", warning is "Within the hour",
# and info is "Today" or "Within some days". That page shows the comment above an alert, or else its kinds of alarm.
groups:
  - name: yakujo
    rules:
      # The node has not answered for 2 minutes. Start it, or read its log.
      - alert: YakujoNodeDown
        expr: up{job="yakujo"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The node is not running, or its metrics cannot be reached. Its log says why."

      # The node has not been matching for a minute: see the alarm `contract`.
      - alert: YakujoDecidesNothing
        expr: yakujo_state{state=~"lacks_contract|contracts_stopped"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not matching trades: {{ $labels.state }}"
          description: "Trades wait. `yakujo status` says what the node needs."

      # The alarm `unmatched`, for each pair of firms.
      - alert: YakujoTradesUnmatched
        expr: yakujo_unmatched_before_deadline > 0
        labels: {severity: critical}
        annotations:
          summary: "Trades of {{ $labels.broker }} and {{ $labels.investor }} are open, and their deadline is near"
          description: "`yakujo trade list` lists them. Contact both firms."

      - alert: YakujoClientSilent
        expr: yakujo_alarms{kind="client silent"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clients of {{ $labels.instance }} have not sent anything today"
          description: "`yakujo status` names them. Ask each whether it has traded, and check its connection."

      - alert: YakujoMemberSilent
        expr: yakujo_alarms{kind="member silent"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members do not respond to {{ $labels.instance }}"
          description: "`yakujo status` names them. Ask their operators."

      - alert: YakujoLedgersDiffer
        expr: yakujo_alarms{kind="diverged"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another member have different ledgers: {{ $labels.kind }}"
          description: "`yakujo status` names the member and says what to do."

      - alert: YakujoDiskFull
        expr: yakujo_alarms{kind="disk"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reads no messages, because its disk is nearly full"
          description: "Free disk space. The node resumes automatically."

      # The disk will be full within two days, at the rate of the last six hours. Free disk space.
      - alert: YakujoDiskFillsUp
        expr: predict_linear(yakujo_disk_free_bytes[6h], 2 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within two days"
          description: "Free disk space, or give the node a larger disk."

      - alert: YakujoExpiresSoon
        expr: yakujo_alarms{kind=~"expiring|certificate|calendar"} > 0
        labels: {severity: info}
        annotations:
          summary: "Delegations, keys, certificates or calendars of {{ $labels.instance }} expire soon"
          description: "`yakujo status` names them. Have them renewed."

      - alert: YakujoAnswersWait
        expr: yakujo_alarms{kind="undelivered"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clients of {{ $labels.instance }} are not collecting their answers"
          description: "`yakujo status` names them. Check that each can be reached."

      # Clients' messages have been unread for 3 minutes. Read the log, and restart the node if systemd has not.
      - alert: YakujoMessagesWait
        expr: yakujo_messages{state="stored"} > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not processing its clients' messages"
          description: "{{ $value }} messages wait to be read. The node's log says why."

      # The queue for the ledger has not shrunk for 1 to 2 minutes: see the alarms `isolated` and `publishing`.
      - alert: YakujoOutboxStuck
        expr: yakujo_outbox_entries > 0 and resets(yakujo_outbox_entries[1m]) == 0 unless yakujo_host_active == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot publish to the ledger"
          description: "{{ $value }} entries wait, and their number does not fall. `yakujo status` says why."

      - alert: YakujoUrgentAlarm
        expr: yakujo_alarms{kind=~"internal error|contract|watchdog|own blocks|rules|isolated|publishing|mirror|quarantine|replayed|mandate|suspended"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an alarm: {{ $labels.kind }}"
          description: "`yakujo status` says what is wrong and what to do."

      - alert: YakujoMinorAlarm
        expr: yakujo_alarms{kind=~"routes|port|guest mail|user notice|membership|scrub|old days|block|two blocks|standing|not destroyed"} > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has an alarm: {{ $labels.kind }}"
          description: "`yakujo status` says what is wrong and what to do."

      # Any kind of alarm that no other alert covers.
      - alert: YakujoOtherAlarm
        expr: >-
          yakujo_alarms{kind!~"unmatched|client silent|member silent|diverged|disk|expiring|certificate|calendar|undelivered",
          kind!~"internal error|contract|watchdog|own blocks|rules|isolated|publishing|mirror|quarantine|replayed|mandate|suspended",
          kind!~"routes|port|guest mail|user notice|membership|scrub|old days|block|two blocks|standing|not destroyed"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has an alarm: {{ $labels.kind }}"
          description: "`yakujo status` says what is wrong and what to do."
