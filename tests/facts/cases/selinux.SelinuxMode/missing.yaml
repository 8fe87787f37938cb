command: getenforce 2>/dev/null || echo Disabled
output: |
  Disabled
fact: disabled
