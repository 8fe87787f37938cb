arg: {addresses: [10.0.0.11, 10.0.0.12, 10.0.0.13]}
command: cd / && set -f; exec 3>&1; login() { timeout 15 runuser -u postgres -- ssh -o LogLevel=error -o Compression=no -o PasswordAuthentication=no postgres@$1 true </dev/null; }; for address in 10.0.0.11 10.0.0.12 10.0.0.13; do ( error=$({ text=$(login $address) && echo $address accepted $text >&3; } 2>&1) || echo $address refused $error ) & done; wait
output: |
  10.0.0.12 refused postgres@10.0.0.12: Permission denied (publickey).
  10.0.0.11 accepted
  10.0.0.13 accepted *** Authorized use only ***
fact:
  10.0.0.12: {succeeded: false, output: 'postgres@10.0.0.12: Permission denied (publickey).'}
  10.0.0.11: {succeeded: true, output: ''}
  10.0.0.13: {succeeded: true, output: '*** Authorized use only ***'}
