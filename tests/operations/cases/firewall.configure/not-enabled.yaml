facts:
  FilesAndUnits:
    paths: desired
    units: {firewalld.service: disabled}
commands:
- systemctl unmask firewalld.service && systemctl enable --now firewalld.service
