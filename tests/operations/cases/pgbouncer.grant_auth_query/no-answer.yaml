facts:
  PoolerAccess: null
  LoginError: sorry, too many clients already
refuses:
- 'node1: PostgreSQL does not answer: sorry, too many clients already'
- The connections are used up
