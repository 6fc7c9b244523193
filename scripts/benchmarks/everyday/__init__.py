"""The jobs for which a person waits, in the shell and over HTTP."""
