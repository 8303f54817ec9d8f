data KRaftVersionRecord 0 flexible 0+
  Version int16 0+                                            # the version of this record's schema
  KRaftVersion int16 0+                                       # the level of kraft.version from here on
