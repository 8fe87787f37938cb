platform: el8
facts:
  FilesAndUnits: {units: {chronyd.service: stopped}}
commands:
- systemctl enable --now chronyd.service
