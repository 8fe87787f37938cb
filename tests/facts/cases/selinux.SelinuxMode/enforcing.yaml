command: getenforce 2>/dev/null || echo Disabled
output: |
  Enforcing
fact: enforcing
