"""The replicated log: Raft (pysyncobj), its journal, applying entries, calls to the leader."""
