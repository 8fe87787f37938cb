command: getenforce 2>/dev/null || echo Disabled
output: |
  Permissive
fact: permissive
