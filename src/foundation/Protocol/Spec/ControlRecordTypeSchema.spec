data ControlRecordTypeSchema 0 flexible none
  Type int16 0+  # behind the version in a control record's key: 0 abort, 1 commit, 2 leader change, 3 and 4 a snapshot's header and footer, 5 KRaft version, 6 voters
