command: echo "id $(cat /etc/pgha/secrets-id 2>/dev/null)"; cat /etc/pgha/ca.crt 2>/dev/null; echo; echo end
output: |
  id

  end
fact: {id: "", ca: ""}
