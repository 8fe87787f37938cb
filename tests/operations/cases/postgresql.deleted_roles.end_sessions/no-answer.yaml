cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
facts:
  RoleAccess: null
  LoginError: ''
refuses: [PostgreSQL does not answer]
