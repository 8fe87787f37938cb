arguments: {candidate: null}
facts:
  PatroniStatus: null
refuses:
- 'cannot switch over: no primary is running'
