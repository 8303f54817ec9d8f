data SnapshotFooterRecord 0 flexible 0+
  Version int16 0+                                            # the version of this record's schema
