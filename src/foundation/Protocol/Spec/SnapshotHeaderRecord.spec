data SnapshotHeaderRecord 0 flexible 0+
  Version int16 0+                                            # the version of this record's schema
  LastContainedLogTimestamp int64 0+                          # the largest timestamp of what the snapshot holds, UTC ms since 1970
