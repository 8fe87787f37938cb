facts:
  CodeInExtension: [function public.pg_stat_statements(text)]
  OutdatedExtensions: [pg_stat_statements 1.11 in postgres (to 1.12)]
