record 0 LegacyOffsetCommitValue 0 flexible none
  Offset int64 0                                              # the offset
  Metadata string 0                                           # a note the client keeps with the offset
  CommitTimestamp int64 0                                     # when the offset was committed, UTC ms since 1970
