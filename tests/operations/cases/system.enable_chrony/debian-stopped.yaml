platform: debian
facts:
  FilesAndUnits: {units: {chrony.service: stopped}}
commands:
- systemctl enable --now chrony.service
