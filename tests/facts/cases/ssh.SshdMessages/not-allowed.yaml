command: journalctl -q --no-pager -o cat --since -1min -t sshd -t sshd-session 2>/dev/null | grep postgres | grep -iE 'denied|not allowed|refused|failed|expired|bad owner' | sort -u | tail -n 3; echo end
output: |
  User postgres from 10.0.0.11 not allowed because not listed in AllowUsers
  end
fact: [User postgres from 10.0.0.11 not allowed because not listed in AllowUsers]
