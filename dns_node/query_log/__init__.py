"""Records answered queries, in log files, by dnstap or as samples, and searches the files."""
