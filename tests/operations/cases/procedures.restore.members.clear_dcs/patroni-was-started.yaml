facts:
  RestoreProgress: {plan: ours, patroni: inactive}
peers:
  node2: {RestoreProgress: {plan: ours, patroni: inactive}}
  node3: {RestoreProgress: {plan: ours, patroni: active}}
refuses:
- 'Patroni on node3 was started during the restore'
