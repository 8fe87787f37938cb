facts:
  FilesAndUnits: null
refuses:
- could not read /usr/sbin/firewalld
