facts:
  FilesAndUnits:
    paths: desired
    but:
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: stopped}
commands:
- systemctl unmask patroni.service && systemctl daemon-reload && { systemctl reset-failed patroni.service 2>/dev/null || true; } && systemctl enable --now patroni.service
