facts:
  FilesAndUnits:
    paths: desired
    units: {firewalld.service: stopped}
commands:
- systemctl unmask firewalld.service && systemctl enable --now firewalld.service
